// Shows the rows of a result.
import { count, element, find, patch, visible } from "./dom.js";

/**
 * @typedef {{name: string, type: string}} Column
 * @typedef {{columns: Column[], rows: unknown[][], truncated: boolean, warnings?: string[], elapsed_ms: number}} Result
 */

const cellsPerPage = 3000;
const maxCellLength = 4000;

const grid = find("#grid", HTMLElement);
const more = find("#more", HTMLButtonElement);
let pages = 1;

/** @param {Column} column */
export const isNumber = ({ type }) => /^(U?(TINYINT|SMALLINT|INTEGER|BIGINT|HUGEINT)|FLOAT|DOUBLE|DECIMAL\([\d, ]+\))$/.test(type);

/** @param {Column} column */
export const isTime = ({ type }) => /^(DATE|TIMESTAMP[\w ]*)$/.test(type);

/**
 * Large integers and decimals arrive as strings, and stay exact.
 * @param {unknown} value
 * @param {Column} column
 */
export function textOf(value, column) {
  if (typeof value === "string") return isTime(column) ? value.replace("T", " ").replace(/Z$/, "") : value;
  if (column.type !== "BLOB" || !(value instanceof Object && "base64" in value)) return JSON.stringify(value);

  const bytes = atob(String(value.base64)).slice(0, maxCellLength);
  return `0x${Array.from(bytes, (byte) => byte.charCodeAt(0).toString(16).padStart(2, "0")).join("")}`;
}

/**
 * @param {unknown} value
 * @param {Column} column
 */
function cellOf(value, column) {
  const alignment = isNumber(column) ? "n" : "";
  if (value === null || value === "") return element("td", `absent ${alignment}`, value === null ? "null" : "empty");

  const text = textOf(value, column);
  const content = element("div", "", visible(text.slice(0, maxCellLength)));
  if (text.length > maxCellLength) content.append(element("span", "absent", "… (cut: the download has the whole value)"));
  return element("td", alignment, content);
}

/** @param {Column} column */
function headingOf(column) {
  const type = visible(column.type.replace(/ WITH TIME ZONE$/, " (UTC)"));
  const heading = element("th", isNumber(column) ? "n" : "", visible(column.name), element("small", "", type));
  heading.title = type;
  return heading;
}

/**
 * Keeps the scroll position, and the selection in cells that have not changed.
 * @param {Result} result
 */
export function showGrid(result) {
  const { columns, rows } = result;
  const shown = rows.slice(0, pages * Math.ceil(cellsPerPage / Math.max(10, columns.length)));
  const head = element("thead", "", element("tr", "", ...columns.map(headingOf)));
  const body = element("tbody", "", ...shown.map((row) => element("tr", "", ...row.map((value, i) => cellOf(value, columns[i])))));
  patch(find("table", HTMLElement, grid), element("table", "", head, body));
  grid.hidden = false;

  more.hidden = shown.length === rows.length;
  more.textContent = `Show more (${count(shown.length)} of ${count(rows.length)} rows)`;
  more.onclick = () => {
    pages++;
    showGrid(result);
  };
}

/** Returns to the first rows, for the result of another query. */
export function rewindGrid() {
  pages = 1;
  grid.scrollTo(0, 0);
}
