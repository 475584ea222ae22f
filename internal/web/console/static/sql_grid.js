// Shows the rows of a result.
import { count, element, find, patch, visible } from "./dom.js";
import { jsonWriter } from "./sql_types.js";

/** @import {Order} from "./sql_sort.js" */
/**
 * @typedef {{name: string, type: string}} Column
 * @typedef {{query: string, columns: Column[], rows: unknown[][], truncated: boolean, warnings?: string[], elapsed_ms: number}} Result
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
 * Reports whether a result is that of EXPLAIN, whose second column is a drawing.
 * @param {Result} result
 */
export const isPlan = ({ columns }) => columns.map(({ name }) => name).join() === "explain_key,explain_value";

/** @type {WeakMap<Column, (value: unknown) => string>} */
const writers = new WeakMap();

/** @param {Column} column */
function writerOf(column) {
  const writer = writers.get(column) ?? jsonWriter(column.type);
  writers.set(column, writer);
  return writer;
}

/**
 * Large integers and decimals arrive as strings, and stay exact.
 * @param {unknown} value
 * @param {Column} column
 */
export function textOf(value, column) {
  if (typeof value === "string") return isTime(column) ? value.replace("T", " ").replace(/Z$/, "") : value;
  if (column.type !== "BLOB" || !(value instanceof Object && "base64" in value)) return writerOf(column)(value);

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

/**
 * @param {Column} column
 * @param {number} index
 * @param {Order | undefined} order
 */
function headingOf(column, index, order) {
  const type = visible(column.type.replace(/ WITH TIME ZONE$/, " (UTC)"));
  const sorter = element("button", "link", element("span", "", visible(column.name)), element("small", "", type));
  const heading = element("th", isNumber(column) ? "n" : "", sorter);
  heading.title = type;
  if (order?.column === index) heading.ariaSort = order.descending ? "descending" : "ascending";
  return heading;
}

/**
 * Shows each plan whole, below its name.
 * @param {Result} result
 */
function showPlans({ rows }) {
  const plans = rows.map(([name, drawing]) => {
    const cell = element("td", "plan", element("b", "", visible(String(name))), element("pre", "", visible(String(drawing))));
    return element("tr", "", cell);
  });
  patch(find("table", HTMLElement, grid), element("table", "", element("tbody", "", ...plans)));
  more.hidden = true;
}

/**
 * Keeps the scroll position, and the selection in cells that have not changed.
 * @param {Result} result
 * @param {Order} [order] which the rows have
 */
export function showGrid(result, order) {
  grid.hidden = false;
  if (isPlan(result)) return showPlans(result);

  const { columns, rows } = result;
  const shown = rows.slice(0, pages * Math.ceil(cellsPerPage / Math.max(10, columns.length)));
  const head = element("thead", "", element("tr", "", ...columns.map((column, i) => headingOf(column, i, order))));
  const body = element("tbody", "", ...shown.map((row) => element("tr", "", ...row.map((value, i) => cellOf(value, columns[i])))));
  patch(find("table", HTMLElement, grid), element("table", "", head, body));

  more.hidden = shown.length === rows.length;
  more.textContent = `Show more (${count(shown.length)} of ${count(rows.length)} rows)`;
  more.onclick = () => {
    pages++;
    showGrid(result, order);
  };
}

/** Returns to the first rows, for the result of another query. */
export function rewindGrid() {
  pages = 1;
  grid.scrollTo(0, 0);
}

/**
 * Calls a listener with the index of each heading that the user selects.
 * @param {(column: number) => void} listener
 */
export function onHeading(listener) {
  grid.onclick = ({ target }) => {
    const heading = target instanceof Element && target.closest("th");
    if (!heading) return;
    listener(heading.cellIndex);
    grid.scrollTop = 0;
  };
}
