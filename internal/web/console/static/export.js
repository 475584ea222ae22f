// Exports one record, or the matches of a search. The browser collects them page by page, so the broker's limits for one read apply.
import { explain, read, wholeRecord } from "./api.js";
import { keyNumber } from "./bytes.js";
import { count, fieldsOf, find } from "./dom.js";

/** @import {Decoded, Message} from "./api.js" */
/** @typedef {{head: string, line: (m: Message) => string}} Format */
/** @typedef {Record<string, string> | Message[]} Source a search, or whole records */

const maxMiB = 256;
const pageSize = 500;

/**
 * Writes a record as `korvet consume --json --decode` does.
 * @param {Message} m
 */
export function jsonLine(m) {
  const { key, key_encoding, value, value_encoding, headers } = m;
  /** @type {(part: string, d?: Decoded) => string} */
  const decoded = (part, d) => (d?.json ? `,"${part}_schema_id":${JSON.stringify(d.schema_id)},"${part}_decoded":${d.json}` : "");
  // JSON.stringify refuses bigints.
  const position = `"topic":${JSON.stringify(m.topic)},"partition":${m.partition},"offset":${m.offset},"timestamp":${m.timestamp}`;
  const content = JSON.stringify({ key, key_encoding, value, value_encoding, headers }).slice(1, -1);
  return `{${position},${content}${decoded("key", m.key_decoded)}${decoded("value", m.value_decoded)}}\n`;
}

/**
 * Quotes text, and puts an apostrophe wherever a spreadsheet could see a formula. One that expects semicolons ignores
 * the quotes, and starts a cell after each separator in the text. The Go package spreadsheet has the same rules and tests.
 * @param {string | null} text
 */
export const cell = (text) =>
  text === null ? "" : `"${text.replace(/(^ *|[;\t\r\n])(?=["]?[=+\-@＝＋－＠])/g, "$1'").replaceAll('"', '""')}"`;

/** @param {Message} m */
function csvLine(m) {
  const [number, key, value] = [keyNumber(m), m.key_decoded?.json, m.value_decoded?.json];
  const position = [cell(m.topic), m.partition, m.offset, new Date(Number(m.timestamp)).toJSON() ?? m.timestamp];
  const content = [number ?? cell(key ?? m.key), cell(value ?? m.value), cell(m.headers.length ? JSON.stringify(m.headers) : null)];
  return `${[...position, ...content, number || key ? "" : m.key_encoding, value ? "" : m.value_encoding].join()}\r\n`;
}

/** @type {Record<string, Format>} */
const formats = {
  jsonl: { head: "", line: jsonLine },
  csv: { head: "\ufefftopic,partition,offset,timestamp,key,value,headers,key_encoding,value_encoding\r\n", line: csvLine },
};

/**
 * @param {string} name
 * @param {BlobPart[]} parts
 */
export function save(name, parts) {
  const href = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/**
 * Yields the whole matches of a search in its direction.
 * @param {Record<string, string>} query
 * @param {number} limit
 * @param {(scanned: number) => void} onProgress
 * @param {AbortSignal} signal
 */
async function* matches(query, limit, onProgress, signal) {
  for (let [next, found, scanned] = [{}, 0, 0]; found < limit; ) {
    /** @type {Message[]} */
    const page = [];
    /** @param {import("./api.js").ReadEvent} event */
    const collect = ({ record, progress }) => (record ? page.push(record) : onProgress(scanned + (progress?.scanned ?? 0)));
    const done = await read({ ...query, ...next, limit: `${Math.min(pageSize, limit - found)}` }, collect, signal);
    for (const m of query.from === "newest" ? page.reverse() : page) yield m.truncated ? await wholeRecord(m, signal) : m;
    if (done.at_end) return;
    next = done.older ? { from: "newest", at: done.older } : { from: "cursor", at: done.cursor };
    found += page.length;
    scanned += done.scanned;
    onProgress(scanned);
  }
}

/**
 * Saves a file with the oldest record first. After a failure it saves the records that it has.
 * @param {Source} source
 * @param {Record<string, string>} options
 * @param {(text: string) => void} report
 * @param {AbortSignal} signal
 */
async function exportRecords(source, { topic, format, limit }, report, signal) {
  /** @type {string[]} */
  const lines = [];
  let [length, problem] = [0, ""];
  const onProgress = (scanned = 0) => report(`Found ${count(lines.length)} of ${count(scanned)} scanned…`);
  const isSearch = !Array.isArray(source);
  try {
    for await (const m of isSearch ? matches(source, Number(limit), onProgress, signal) : source) {
      const line = formats[format].line(m);
      length += line.length;
      if (length > maxMiB << 20) throw new Error(`An export ends at ${maxMiB} MiB: use korvet consume for more.`);
      lines.push(line);
    }
  } catch (error) {
    if (signal.aborted || lines.length === 0) throw error;
    problem = explain(error);
  }
  if (lines.length === 0) return report("No records match.");
  if (isSearch && source.from === "newest") lines.reverse();
  save(`${topic}${problem ? "-incomplete" : ""}.${format}`, [formats[format].head, ...lines]);
  const limited = isSearch && lines.length === Number(limit) ? " That is the limit, so more may match." : "";
  report(`Exported ${count(lines.length)} ${lines.length === 1 ? "record" : "records"}.${limited}`);
  if (problem) throw new Error(`The file is incomplete. ${problem}`);
}

/**
 * Opens the dialog. Closing it cancels the export.
 * @param {Source} source
 */
export function openExport(source) {
  const [dialog, form] = [find("#export", HTMLDialogElement), find("#export form", HTMLFormElement)];
  const [status, failure] = [find("[role=status]", HTMLElement, form), find(".error", HTMLElement, form)];
  const open = new AbortController();
  const report = (text = "") => status.replaceChildren(text);
  dialog.onclose = () => open.abort();
  form.onsubmit = async (event) => {
    event.preventDefault();
    if (form.ariaBusy) return;
    form.ariaBusy = "true";
    failure.textContent = "";
    report("Reading…");
    await exportRecords(source, fieldsOf(form), report, open.signal).catch((error) => {
      if (status.textContent.endsWith("…")) report();
      if (!open.signal.aborted) failure.textContent = explain(error);
    });
    form.ariaBusy = null;
  };
  status.textContent = failure.textContent = "";
  find("#export-search", HTMLElement).hidden = Array.isArray(source);
  find("#export-record", HTMLElement).hidden = !Array.isArray(source);
  dialog.showModal();
}
