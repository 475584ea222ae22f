// The card with a query's result, and the notices above it.
import { explain } from "./api.js";
import { count, element, find, patch, visible } from "./dom.js";
import { save } from "./export.js";
import { showChart } from "./sql_chart.js";
import { isPlan, onHeading, rewindGrid, showGrid } from "./sql_grid.js";
import { sortedRows } from "./sql_sort.js";

/** @import {Result} from "./sql_grid.js" */
/** @import {Choice} from "./sql_roles.js" */

const card = find("#result", HTMLElement);
const warnings = find("#warnings", HTMLElement);
const downloadNotes = find("#download-notes", HTMLElement);

/** @type {Result | undefined} */
let shown;
/** @type {import("./sql_sort.js").Order | undefined} */
let order;
export let chartKind = "";
/** @type {Choice} */
export let chartColumns = {};

/** @param {string} text */
export const sentence = (text) => visible(text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)));

/**
 * @param {string} kind line, bar or ""
 * @param {Choice} columns
 */
export function chooseChart(kind, columns) {
  chartKind = kind;
  chartColumns = columns;
  for (const choice of document.querySelectorAll("#chart-kind button")) choice.ariaPressed = `${choice.getAttribute("value") === kind}`;
  showRows();
}

/** Shows the rows in the chosen order, which is also that of a chart's categories. */
function showRows() {
  if (!shown) return;
  const result = order ? { ...shown, rows: sortedRows(shown, order) } : shown;
  showGrid(result, order);
  showChart(result, isPlan(result) ? "" : chartKind, chartColumns);

  const caveat = `Only these ${count(result.rows.length)} rows are sorted, and the result has more. To sort them all, add ORDER BY to the query.`;
  const note = find("#sort-note", HTMLElement);
  const text = order && result.truncated ? caveat : "";
  if (note.textContent !== text) note.textContent = text;
}

/**
 * Sorts by a column upwards, then downwards, and then not at all.
 * @param {number} column
 */
function sortBy(column) {
  if (order?.column !== column) order = { column, descending: false };
  else order = order.descending ? undefined : { column, descending: true };
  showRows();
}

onHeading(sortBy);

/**
 * @param {Result} result
 * @param {boolean} isRefresh
 */
export function showResult(result, isRefresh) {
  const { rows, truncated, elapsed_ms: ms } = result;
  const keepsOrder = isRefresh && order && result.columns[order.column]?.name === shown?.columns[order.column].name;
  if (!keepsOrder) order = undefined;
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
