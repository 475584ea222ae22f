// The card with a query's result, and the notices above it.
import { explain } from "./api.js";
import { count, element, find, patch, visible } from "./dom.js";
import { save } from "./export.js";
import { onLegend, showChart } from "./sql_chart.js";
import { onHeading, rewindGrid, showGrid } from "./sql_grid.js";
import { namesOf, onChoice } from "./sql_roles.js";
import { sortedRows } from "./sql_sort.js";
import { plainView, viewFor, viewForLink } from "./sql_view.js";

/** @import {Result} from "./sql_grid.js" */
/** @import {Subject, View} from "./sql_view.js" */

const card = find("#result", HTMLElement);
const warnings = find("#warnings", HTMLElement);
const downloadNotes = find("#download-notes", HTMLElement);

/** @type {Result | undefined} */
let shown;
/** @type {Subject} */
let subject = { query: "", columns: [] };
let view = plainView("");

/** @param {string} text */
export const sentence = (text) => visible(text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)));

/** @param {string} query */
export const viewToShare = (query) => viewForLink(view, subject, query);

/**
 * Sets the view in which the result of a query is to appear.
 * @param {View} chosen
 * @param {string} query
 */
export function prepareView(chosen, query) {
  view = chosen;
  subject = { query, columns: [] };
  showRows();
}

/** Shows the rows in the chosen order, which is also that of a chart's categories. */
function showRows() {
  for (const choice of document.querySelectorAll("#chart-kind button"))
    choice.ariaPressed = `${choice.getAttribute("value") === view.chart}`;
  if (!shown) return;

  const column = view.sort ? namesOf(shown.columns).indexOf(view.sort.column) : -1;
  const order = view.sort && column >= 0 ? { column, descending: view.sort.descending } : undefined;
  const result = order ? { ...shown, rows: sortedRows(shown, order) } : shown;
  showGrid(result, order);
  showChart(result, view);

  const caveat = `Only these ${count(result.rows.length)} rows are sorted, and the result has more. To sort them all, add ORDER BY to the query.`;
  const note = find("#sort-note", HTMLElement);
  const text = order && result.truncated ? caveat : "";
  if (note.textContent !== text) note.textContent = text;
}

/**
 * Sorts by a column upwards, then downwards, and then not at all.
 * @param {number} index
 */
function nextSort(index) {
  const column = namesOf(shown?.columns ?? [])[index];
  if (view.sort?.column !== column) return { column, descending: false };
  return view.sort.descending ? undefined : { column, descending: true };
}

/**
 * Lets the user change the view, and calls a listener after each change.
 * @param {() => void} listener
 */
export function onViewChange(listener) {
  /** @param {Partial<View>} changes */
  const change = (changes) => {
    view = { ...view, ...changes };
    showRows();
    listener();
  };

  onHeading((index) => change({ sort: nextSort(index) }));
  onLegend((name) => change({ hidden: [...new Set(view.hidden).symmetricDifference(new Set([name]))] }));
  onChoice((choice) => change({ columns: { ...view.columns, ...choice }, hidden: [] }));
  find("#chart-kind", HTMLElement).onclick = ({ target }) => {
    if (target instanceof HTMLButtonElement) change({ chart: target.value });
  };
}

/**
 * @param {Result} result
 * @param {boolean} isRefresh
 */
export function showResult(result, isRefresh) {
  const { rows, truncated, elapsed_ms: ms } = result;
  view = viewFor(view, subject, result);
  subject = { query: result.query, columns: result.columns };
  shown = result;
  card.hidden = false;
  find("header", HTMLElement, card).hidden = false;
  find("#welcome", HTMLElement).hidden = true;

  const outcome = find("#outcome", HTMLElement);
  const size = `${truncated ? "The first " : ""}${count(rows.length)} ${rows.length === 1 ? "row" : "rows"}`;
  const took = ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`;
  outcome.ariaLive = isRefresh ? "off" : "polite";
  outcome.replaceChildren(element("b", "", size), ` · ${took} · ${new Date().toISOString().slice(11, 19)} UTC`);

  const notes = (result.warnings ?? []).map(sentence);
  if (truncated) notes.push("A download has all rows");
  patch(warnings, Object.assign(element("p", "notice"), { id: warnings.id, textContent: notes.join("\n") }));

  if (!isRefresh) {
    downloadNotes.textContent = "";
    rewindGrid();
  }
  showRows();
}

/** Hides a result that could be taken for that of another query. */
export function dropResult() {
  if (!shown) return;
  shown = undefined;
  card.hidden = true;
  warnings.textContent = "";
  downloadNotes.textContent = "";
}

/** @param {import("./sql_runner.js").Runner} runner */
export async function download(runner) {
  if (runner.state === "downloading") return;
  downloadNotes.textContent = "";
  try {
    const file = await runner.download();
    if (file) save("query.csv", [file]);
  } catch (error) {
    downloadNotes.textContent = `The download has failed: ${visible(explain(error))}`;
  }
}
