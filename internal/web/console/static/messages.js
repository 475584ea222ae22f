// The page of messages: search, continuation, live tail and look-up by key.
import { explain, isTemporary, read, sleep } from "./api.js";
import { fitColumns, suggestFields } from "./columns.js";
import { count, fieldsOf, fill, find, formatTime, setQuery } from "./dom.js";
import { openExport } from "./export.js";
import { loadLinked, lookUp } from "./one_record.js";
import { messageOf, recordRow, redraw } from "./record.js";

/** @import {Message} from "./api.js" */
/** @import {Picked} from "./one_record.js" */

const maxRows = 500;
const form = find("#query", HTMLFormElement);
const part = (id = "") => find(`#${id}`, HTMLElement);
const records = part("records");
const status = part("status");
let running = new AbortController();
/** @type {Message[] | null} What a look-up or a link has found, if the list shows that instead of a search. */
let picked = null;

/** Returns the form as parameters of a read. */
function queryOf() {
  const { case: matchCase, numbers: _, ...query } = fieldsOf(form);
  return { ...query, ignore_case: `${!matchCase}` };
}

/**
 * Runs a task in place of the current one.
 * @param {(signal: AbortSignal) => Promise<void>} task
 */
async function start(task) {
  running.abort();
  running = new AbortController();
  const { signal } = running;
  picked = null;
  part("failure").textContent = "";
  part("more").hidden = part("none").hidden = true;
  part("stop").hidden = false;
  records.ariaBusy = "true";
  status.textContent = "Reading…";
  await task(signal).catch((error) => {
    if (signal === running.signal) status.textContent = "Stopped.";
    if (!signal.aborted) part("failure").textContent = explain(error);
  });
  if (signal !== running.signal) return;
  part("stop").hidden = true;
  records.ariaBusy = null;
}

/**
 * Reads the first bytes of records. A row loads the rest when it is opened.
 * @param {Record<string, string>} query
 * @param {(event: import("./api.js").ReadEvent) => void} onEvent
 * @param {AbortSignal} signal
 */
function readPreviews(query, onEvent, signal) {
  records.classList.toggle("whole-keys", Boolean(query.key) || /(?<![.\w])key(?![.[\w])/.test(query.filter));
  /** @type {typeof onEvent} */
  const withColumns = (event) => {
    if (event.record) fitColumns(event.record);
    onEvent(event);
  };
  return read({ ...query, truncate: "2048", filter_fields: "true" }, withColumns, signal);
}

/**
 * Shows one page of matches.
 * @param {Record<string, string>} query
 * @param {number} [scanned] by the earlier pages, to which this one is then added
 */
function search(query, scanned) {
  return start(async (signal) => {
    if (scanned === undefined) records.replaceChildren();
    const [backward, last, earlier] = [query.from === "newest", records.lastElementChild, scanned ?? 0];
    const firstNew = () => (last ? last.nextElementSibling : records.firstElementChild);
    /** @param {import("./api.js").ReadEvent} event */
    const show = ({ record, progress }) => {
      if (progress) status.textContent = `Searching: ${count(earlier + progress.scanned)} records scanned…`;
      if (record) records.insertBefore(recordRow(record), backward ? firstNew() : null);
    };
    const done = await readPreviews(query, show, signal);
    while (records.childElementCount > maxRows) records.firstChild?.remove();
    const shown = records.childElementCount;
    const filtered = query.key || query.value || query.header || query.filter ? ` of ${count(earlier + done.scanned)} scanned` : "";
    const end = backward ? " Nothing older remains." : " End of the log.";
    const since = done.time === undefined ? "" : `, from ${formatTime(done.time)}`;
    status.textContent = `${shown} shown${filtered}, ${backward ? "newest" : "oldest"} first${since}.${done.at_end ? end : ""}`;
    part("none").hidden = shown > 0 || !done.at_end;
    const next = done.older ? { from: "newest", at: done.older } : { from: "cursor", at: done.cursor };
    part("more").hidden = done.at_end;
    part("more").textContent = `${filtered ? "Search" : "Load"} ${backward ? "older" : "newer"} records`;
    part("more").onclick = () => search({ ...query, ...next }, earlier + done.scanned);
    if (scanned !== undefined) (firstNew()?.querySelector("summary") ?? part("more")).focus({ preventScroll: true });
    if (shown === 1 || (query.from === "offset" && query.partition)) records.firstElementChild?.setAttribute("open", "");
  });
}

/**
 * Reads the newest records and follows the log, until it is further behind than the list is long.
 * @param {Record<string, string>} query
 * @param {(record: Message) => void} onRecord
 * @param {() => void} onLive
 * @param {AbortSignal} signal
 */
async function follow(query, onRecord, onLive, signal) {
  /** @param {Record<string, string>} options */
  const load = (options) => readPreviews({ ...query, ...options }, ({ record }) => record && onRecord(record), signal);
  let done = await load({ from: "newest", at: "" });
  onLive();
  const resume = (wait = false) => load({ from: "cursor", at: done.cursor, follow: `${wait}`, limit: `${maxRows}` });
  do {
    [done] = await Promise.all([resume(true), sleep(1000)]);
    while (document.hidden) await sleep(500); // frees the broker's slot and one of the browser's few connections
    done = await resume(false);
  } while (done.at_end);
}

/**
 * Shows new records as they arrive. After an outage, or when it cannot keep up, it starts again at the newest.
 * @param {AbortSignal} signal
 */
async function tail(signal) {
  const query = queryOf();
  /** @type {Message[]} */
  const pending = [];
  let [live, restarted, note] = [false, false, ""];
  const draw = () => {
    pending.splice(0, pending.length - maxRows);
    if (!live || signal.aborted) return;
    const paused = records.querySelector("[open]");
    const text = paused ? "Paused while a record is open." : `Live: new records appear at the top.${note}`;
    if (status.textContent !== text) status.textContent = text;
    if (paused) return;
    records[restarted ? "replaceChildren" : "prepend"](...pending.splice(0).reverse().map(recordRow));
    while (records.childElementCount > maxRows) records.lastChild?.remove();
    restarted = false;
  };
  const onLive = () => {
    live = restarted = true;
    records.ariaBusy = part("failure").textContent = null;
    draw();
  };
  records.replaceChildren();
  const timer = setInterval(draw, 200);
  for (; ; pending.length = 0) {
    const error = await follow(query, (record) => pending.push(record), onLive, signal).catch((error) => error);
    live = false;
    note = error ? "" : " Some were skipped to keep up.";
    if (!error) continue;
    if (signal.aborted || !isTemporary(error)) {
      clearInterval(timer);
      throw error;
    }
    status.textContent = "Reconnecting…";
    part("failure").textContent = explain(error);
    await sleep(2000);
  }
}

/**
 * Shows one record, or none, in place of a search. The form of the search stays as it is.
 * @param {(signal: AbortSignal) => Promise<Picked>} load
 */
function pick(load) {
  return start(async (signal) => {
    records.replaceChildren();
    picked = [];
    const { record, description } = await load(signal);
    signal.throwIfAborted();

    status.textContent = description;
    if (!record) return;
    picked = [record];
    fitColumns(record);
    records.append(Object.assign(recordRow(record), { open: true }));
  });
}

const lookupForm = document.querySelector("#lookup");
if (lookupForm instanceof HTMLFormElement) {
  lookupForm.onsubmit = (event) => {
    event.preventDefault();
    pick((signal) => lookUp(fieldsOf(lookupForm), signal));
  };
}

form.onsubmit = (event) => {
  event.preventDefault();
  setQuery(fieldsOf(form));
  search(queryOf());
};
part("uncommitted").onchange = part("case").onchange = () => form.requestSubmit();
part("numbers").onchange = () => {
  setQuery(fieldsOf(form));
  [...records.children].forEach(redraw);
};
part("open-export").onclick = () => {
  if (picked) openExport(picked);
  else if (form.reportValidity()) openExport({ ...queryOf(), fields: "" });
};
part("open-syntax").onclick = () => find("#syntax", HTMLDialogElement).showModal();
part("spread").onclick = async () => {
  try {
    const messages = [...records.children].map((row) => messageOf.get(row));
    find("[name=fields]", HTMLInputElement, form).value = await suggestFields(messages);
    form.requestSubmit();
  } catch (error) {
    part("failure").textContent = explain(error);
  }
};
part("tail").onclick = () => start(tail);
part("stop").onclick = () => running.abort();

const { record: linked, ...fields } = Object.fromEntries(new URLSearchParams(location.search));
fill(form, fields);
if (linked) pick((signal) => loadLinked(linked, signal));
else search(queryOf());
