// The page's address holds its query, in the fragment, which browsers send to no server or proxy.
import { urlOf } from "./api.js";
import { visible } from "./dom.js";
import { examplesOf, tables } from "./sql_catalog.js";

/**
 * @typedef {object} Link
 * @property {string} q
 * @property {string} statement the number of the one to run, or "" for the last
 * @property {string} selection the text to run instead, as FROM-TO in UTF-16 units, or ""
 * @property {import("./sql_view.js").View} view
 * @property {string} refresh
 */

const maxSeconds = 3600;
const maxColumns = 100;
const parameters = ["q", "statement", "selection", "topic", "refresh", "chart", "x", "y", "series", "hide", "sort", "order"];

/** @param {URLSearchParams} params */
function viewIn(params) {
  const { chart = "", x, series, sort, order = "asc" } = Object.fromEntries(params);
  /** @param {string} name */
  const all = (name) => params.getAll(name).slice(0, maxColumns);
  /** @type {import("./sql_view.js").View} */
  const view = { chart: "", columns: { x, y: params.has("y") ? all("y") : undefined, series }, hidden: all("hide") };
  const notes = [];

  if (["", "line", "bar"].includes(chart)) view.chart = chart;
  else notes.push("The link's chart is ignored: it must be line or bar.");

  if (sort !== undefined) view.sort = { column: sort, descending: order === "desc" };
  if (!["asc", "desc"].includes(order)) notes.push("The link's order is ignored: it must be asc or desc.");
  return { view, notes };
}

/**
 * Returns what the address asks for, with a note on each part that is ignored.
 * @returns {Promise<Link & {notes: string[]}>}
 */
export async function readLink() {
  const params = new URLSearchParams(location.hash.slice(1));
  const { q = "", statement = "", selection = "", refresh = "", topic } = Object.fromEntries(params);
  const unknown = [...new Set(params.keys())].filter((name) => !parameters.includes(name));
  const { view, notes } = viewIn(params);
  const link = {
    q,
    statement: "",
    selection: "",
    view,
    refresh: "",
    notes: [...unknown.map((name) => `The link's “${visible(name.slice(0, 40))}” is ignored.`), ...notes],
  };
  if (location.search) link.notes.push("The link's part after ? is ignored: write #q= before a query.");

  if (/^([1-9]\d*)?$/.test(statement)) link.statement = statement;
  else link.notes.push("The link's statement is ignored: it must be a whole number from 1.");

  const [from, to] = selection.split("-").map(Number);
  if (/^\d+-\d+$/.test(selection) && from < to && to <= q.length) link.selection = selection;
  else if (selection) link.notes.push("The link's selection is ignored: it must be two positions in the query, such as 0-8.");

  if (/^([1-9]\d*)?$/.test(refresh) && Number(refresh) <= maxSeconds) link.refresh = refresh;
  else link.notes.push(`The link's refresh is ignored: it must be a whole number of seconds from 1 to ${maxSeconds}.`);

  const source = tables.find((table) => table.topic === topic);
  if (source) link.q ||= (await examplesOf(source))[0].query;
  else if (topic) link.notes.push("The link's topic has no table that you may read.");
  return link;
}

/**
 * Changes the address, and returns it without any credentials.
 * @param {Link} link
 */
export function writeLink({ q, statement, selection, view, refresh }) {
  const { chart, columns, hidden, sort } = view;
  const params = new URLSearchParams(Object.entries({ q, statement, selection, chart, refresh }).filter(([, value]) => value));
  const { x, y, series } = columns;
  for (const [role, names] of Object.entries(chart ? { x, y, series, hide: hidden } : {})) {
    for (const name of [names ?? []].flat()) params.append(role, name);
  }
  if (sort) params.append("sort", sort.column);
  if (sort?.descending) params.append("order", "desc");

  const fragment = `#${params}`;
  history.replaceState(null, "", fragment);
  return urlOf(`/sql${fragment}`);
}
