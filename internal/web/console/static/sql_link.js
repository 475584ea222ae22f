// The page's address holds its query, in the fragment, which browsers send to no server or proxy.
import { urlOf } from "./api.js";
import { visible } from "./dom.js";
import { examplesOf, tables } from "./sql_catalog.js";

/** @typedef {{q: string, chart: string, refresh: string}} Link */

const maxSeconds = 3600;

/**
 * Returns what the address asks for, with a note on each part that is ignored.
 * @returns {Promise<Link & {notes: string[]}>}
 */
export async function readLink() {
  const { q = "", chart = "", refresh = "", topic, ...unknown } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  const link = {
    q,
    chart: "",
    refresh: "",
    notes: Object.keys(unknown).map((name) => `The link's “${visible(name.slice(0, 40))}” is ignored.`),
  };
  if (location.search) link.notes.push("The link's part after ? is ignored: write #q= before a query.");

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
export function writeLink(link) {
  const fragment = `#${new URLSearchParams(Object.entries(link).filter(([, value]) => value))}`;
  history.replaceState(null, "", fragment);
  return urlOf(`/sql${fragment}`);
}
