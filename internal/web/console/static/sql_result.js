// The card with a query's result, and the notices above it.
import { explain } from "./api.js";
import { count, element, find, patch, visible } from "./dom.js";
import { save } from "./export.js";
import { showChart } from "./sql_chart.js";
import { rewindGrid, showGrid } from "./sql_grid.js";
import { maxRows } from "./sql_runner.js";

/** @import {Result} from "./sql_grid.js" */

const card = find("#result", HTMLElement);
const warnings = find("#warnings", HTMLElement);
const downloadNotes = find("#download-notes", HTMLElement);

/** @type {Result | undefined} */
let shown;
export let chartKind = "";

/** @param {string} text */
export const sentence = (text) => visible(text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)));

/** @param {string} kind line, bar or "" */
export function chooseChart(kind) {
  chartKind = kind;
  for (const choice of document.querySelectorAll("#chart-kind button")) choice.ariaPressed = `${choice.getAttribute("value") === kind}`;
  if (shown) showChart(shown, kind);
}

/**
 * @param {Result} result
 * @param {boolean} isRefresh
 */
export function showResult(result, isRefresh) {
  const { rows, truncated, elapsed_ms: ms } = result;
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
  if (truncated && rows.length === maxRows) notes.push("A download can have more rows than this page");
  patch(warnings, Object.assign(element("p", "notice"), { id: warnings.id, textContent: notes.join("\n") }));

  if (!isRefresh) {
    downloadNotes.textContent = "";
    rewindGrid();
  }
  showGrid(result);
  showChart(result, chartKind);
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
    if (!file) return;

    const isCut = file.headers.get("Korvet-Truncated") === "true";
    save(isCut ? "query-incomplete.csv" : "query.csv", [file.content]);
    if (isCut) downloadNotes.textContent = `The file is incomplete. ${sentence(file.headers.get("Korvet-Warning") ?? "")}`;
  } catch (error) {
    downloadNotes.textContent = `The download has failed: ${visible(explain(error))}`;
  }
}
