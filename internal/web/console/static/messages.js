// The page of messages: search, continuation and live tail.
import { explain, read, sleep } from "./api.js";
import { count, fieldsOf, fill, find } from "./dom.js";
import { recordRow } from "./record.js";

const maxRows = 500;
const form = find("#query", HTMLFormElement);
const part = (id = "") => find(`#${id}`, HTMLElement);
const records = part("records");
const status = part("status");
let running = new AbortController();

/**
 * Runs a task in place of the current one.
 * @param {(signal: AbortSignal) => Promise<void>} task
 */
async function start(task) {
  running.abort();
  running = new AbortController();
  const { signal } = running;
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
 * Adds the records of one read to the list.
 * @param {Record<string, string>} query
 * @param {AbortSignal} signal
 */
function load(query, signal) {
  const tailing = "follow" in query;
  const newestFirst = query.from === "newest" || tailing;
  /** @param {import("./api.js").ReadEvent} event */
  const show = ({ record, progress }) => {
    if (progress && !tailing) status.textContent = `Searching: ${count(progress.scanned)} records scanned…`;
    if (record) records[newestFirst ? "prepend" : "append"](recordRow(record));
    if (records.childElementCount > maxRows) records.lastChild?.remove();
  };
  return read({ ...query, truncate: "2048" }, show, signal);
}

/** @param {Record<string, string>} query */
function search(query) {
  return start(async (signal) => {
    records.replaceChildren();
    const done = await load(query, signal);
    const shown = records.childElementCount;
    const extent = query.from === "newest" ? "Start at the beginning, an offset or a time for older ones." : "End of the log.";
    status.textContent = `${shown} shown of ${count(done.scanned)} scanned. ${done.at_end ? extent : "More records follow."}`;
    part("none").hidden = shown > 0;
    part("more").hidden = done.at_end;
    part("more").onclick = () => search({ ...query, from: "cursor", at: done.cursor });
    if (shown === 1) records.firstElementChild?.setAttribute("open", "");
  });
}

/**
 * Shows the newest records and follows the log. When it cannot keep up, it jumps to the newest again.
 * @param {AbortSignal} signal
 */
async function tail(signal) {
  const query = fieldsOf(form);
  for (let note = ""; ; note = " Records arrive faster than they can be shown, so some were skipped.") {
    const old = [...records.children];
    let done = await load({ ...query, from: "newest", at: "" }, signal);
    for (const row of old) row.remove();
    records.ariaBusy = null;
    status.textContent = `Live: new records appear at the top.${note}`;
    const resume = (follow = false) =>
      load({ ...query, from: "cursor", at: done.cursor, follow: `${follow}`, limit: `${maxRows}` }, signal);
    do {
      [done] = await Promise.all([resume(true), sleep(1000)]);
      done = await resume(false); // a backlog longer than the list is skipped
    } while (done.at_end);
  }
}

function updatePosition() {
  const at = find("[name=at]", HTMLInputElement, form);
  at.placeholder = { offset: "0", time: "15m or ISO 8601" }[fieldsOf(form).from] ?? "";
  at.disabled = !at.placeholder;
}

form.onchange = updatePosition;
form.onsubmit = (event) => {
  event.preventDefault();
  history.replaceState(null, "", `?${new URLSearchParams(Object.entries(fieldsOf(form)).filter(([, value]) => value))}`);
  search(fieldsOf(form));
};
part("tail").onclick = () => start(tail);
part("stop").onclick = () => running.abort();

fill(form, Object.fromEntries(new URLSearchParams(location.search)));
updatePosition();
search(fieldsOf(form));
