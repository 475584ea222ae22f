// The page's address holds its query, in the fragment, which browsers send to no server or proxy.
import { urlOf } from "./api.js";
import { visible } from "./dom.js";
import { examplesOf, tables } from "./sql_catalog.js";

/**
 * @typedef {object} Link
 * @property {string} q
 * @property {string} statement the number of the one with the cursor, or "" for the last
 * @property {string} chart
 * @property {import("./sql_roles.js").Choice} columns
 * @property {string} refresh
 */

const maxSeconds = 3600;
const maxColumns = 100;

/**
 * Returns what the address asks for, with a note on each part that is ignored.
 * @returns {Promise<Link & {notes: string[]}>}
 */
export async function readLink() {
  const params = new URLSearchParams(location.hash.slice(1));
  const { q = "", statement = "", chart = "", x, y, series, refresh = "", topic, ...unknown } = Object.fromEntries(params);
  const link = {
    q,
    statement: "",
    chart: "",
    columns: { x, y: y === undefined ? undefined : params.getAll("y").slice(0, maxColumns), series },
    refresh: "",
    notes: Object.keys(unknown).map((name) => `The link's “${visible(name.slice(0, 40))}” is ignored.`),
  };
  if (location.search) link.notes.push("The link's part after ? is ignored: write #q= before a query.");

  if (/^([1-9]\d*)?$/.test(statement)) link.statement = statement;
  else link.notes.push("The link's statement is ignored: it must be a whole number from 1.");

  if (["", "line", "bar"].includes(chart)) link.chart = chart;
  else link.notes.push("The link's chart is ignored: it must be line or bar.");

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
export function writeLink({ columns, ...others }) {
  const params = new URLSearchParams(Object.entries(others).filter(([, value]) => value));
  for (const [role, names] of Object.entries(others.chart ? columns : {})) {
    for (const name of [names ?? []].flat()) params.append(role, name);
  }

  const fragment = `#${params}`;
  history.replaceState(null, "", fragment);
  return urlOf(`/sql${fragment}`);
}
