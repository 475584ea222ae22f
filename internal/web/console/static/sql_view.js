// How the user has chosen to see a result, and to which results those choices carry over.
import { namesOf } from "./sql_roles.js";
import { referencesIn } from "./sql_scope.js";

/** @import {Result} from "./sql_grid.js" */
/**
 * @typedef {object} View
 * @property {string} chart line, bar or "" for none
 * @property {import("./sql_roles.js").Choice} columns
 * @property {string[]} hidden the names of the series that are turned off
 * @property {{column: string, descending: boolean}} [sort]
 * @typedef {{query: string, columns: import("./sql_grid.js").Column[]}} Subject what a view was chosen for; a link knows no columns
 */

/** @type {(chart: string) => View} */
export const plainView = (chart) => ({ chart, columns: {}, hidden: [] });

/** @param {string} query */
const tablesOf = (query) => [...new Set(referencesIn(query).map(({ name }) => name.toLowerCase()))].sort().join();

/**
 * Returns the view for a new result. The chart's columns and hidden series stay while the query is only refined: it reads the
 * same tables, and has lost no column. The sorting stays only for the same query, or it would hide a new ORDER BY.
 * @type {(view: View, subject: Subject, result: Result) => View}
 */
export function viewFor(view, subject, result) {
  if (result.query === subject.query) return view;

  const { x, y = [], series } = view.columns;
  const names = namesOf(result.columns);
  const hasColumns = [...namesOf(subject.columns), x, ...y, series].every((name) => !name || names.includes(name));
  const isRefined = hasColumns && tablesOf(result.query) === tablesOf(subject.query);
  return isRefined ? { ...view, sort: undefined } : plainView(view.chart);
}

/**
 * Returns the view for a link to a query that may not have run yet.
 * @type {(view: View, subject: Subject, query: string) => View}
 */
export const viewForLink = (view, subject, query) => (tablesOf(query) === tablesOf(subject.query) ? view : plainView(view.chart));
