// The newest rows on a table's page. They are read again when the table or its topic has changed.
import { call, explain, isTemporary, sleep } from "./api.js";
import { count, element, find, visible } from "./dom.js";

/** @typedef {{text: string, hex?: boolean, truncated?: boolean} | null} Cell */
/** @typedef {{columns: string[], rows: {cells: Cell[]}[], omitted_columns?: number, warning?: string}} Sample */

const card = find("#rows", HTMLElement);
const status = find("[role=status]", HTMLElement, card);
const table = find("table", HTMLElement, card);

/** @param {Cell} cell */
function cellOf(cell) {
  if (!cell) return element("td", "absent", "null");
  if (!cell.text) return element("td", "absent", "empty");
  const content = element("div", "", cell.hex ? element("span", "muted", "0x") : "", visible(cell.text));
  if (cell.truncated) content.append(element("span", "absent", "… (cut)"));
  return element("td", "", content);
}

/** @param {Sample} sample */
function show({ columns, rows, omitted_columns: omitted, warning }) {
  const headings = element("tr", "", ...columns.map((name) => element("th", "", visible(name))));
  const body = rows.map(({ cells }) => {
    const row = element("tr", "", ...cells.map(cellOf));
    row.tabIndex = 0;
    return row;
  });
  table.replaceChildren(element("thead", "", headings), element("tbody", "", ...body));
  table.hidden = rows.length === 0;
  const notes = [rows.length ? "By append time. Select a row to see it whole." : "None yet."];
  if (omitted) notes.push(`${count(omitted)} more columns are not shown.`);
  if (warning) notes.push(`Newer rows may be missing: ${warning}.`);
  status.textContent = notes.join(" ");
}

const currentVersion = () => find("#live [data-version]", HTMLElement).dataset.version;

for (let shown; ; await sleep(1000)) {
  const version = currentVersion();
  if (version === shown || document.hidden || table.contains(document.activeElement)) continue;
  try {
    /** @type {Sample} */
    const sample = await (await call("GET", `/tables/${card.dataset.topic}/rows`)).json();
    show(sample);
    if (version && !sample.warning) shown = version;
    else await sleep(10_000);
  } catch (error) {
    table.hidden = true;
    status.textContent = `The rows cannot be read: ${explain(error)}`;
    if (!isTemporary(error)) break;
    await sleep(10_000);
  }
}
