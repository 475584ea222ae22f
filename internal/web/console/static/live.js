// Keeps a page current: periodic updates, filtering while typing, and recovery from an outage.
import { askForLogin, errorOf, explain, fromScript, pagePath, sleep, urlOf } from "./api.js";
import { fieldsOf, find, patch, setQuery } from "./dom.js";

let latest = 0;

async function load() {
  const response = await fetch(urlOf(pagePath + location.search), {
    headers: fromScript,
    signal: AbortSignal.timeout(30_000),
  });
  if (!response.headers.get("Content-Type")?.startsWith("text/html")) throw await errorOf(response);
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  if (response.redirected) location.reload();
  if (response.ok) return page;
  throw new Error(page.getElementById("failure")?.textContent ?? `status ${response.status}`, { cause: response.status });
}

/** Returns false if the login is no longer valid. */
async function refresh() {
  const turn = ++latest;
  const notice = find("#stale", HTMLElement);
  try {
    const page = await load();
    if (turn !== latest) return true;
    if (document.getElementById("outage")) location.reload();
    for (const region of document.querySelectorAll("#live, #total")) patch(region, find(`#${region.id}`, HTMLElement, page));
    notice.textContent = "";
  } catch (error) {
    if (error instanceof Error && error.cause === 401) {
      notice.textContent = "Your session has ended. Reload the page to log in again.";
      if (!document.querySelector("dialog[open]")) askForLogin(); // what was typed into a dialog would be lost
      return false;
    }
    const outage = document.querySelector("#outage #failure");
    if (outage) outage.textContent = explain(error);
    else notice.textContent = `This page is out of date: ${explain(error)}`;
  }
  return true;
}

/** @param {number} interval in milliseconds; a page that is slow to load is updated less often */
async function keepFresh(interval) {
  for (let took = 0; ; ) {
    await sleep(Math.max(interval, Math.min(4 * took, 10_000)));
    const started = performance.now();
    if (!document.hidden && !(await refresh())) return;
    took = performance.now() - started;
  }
}

const interval = document.getElementById("outage") ? 2000 : Number(document.getElementById("live")?.dataset.refresh);
if (interval) keepFresh(interval);

const filter = document.querySelector("[role=search]");
if (filter instanceof HTMLFormElement) {
  let edits = 0;
  filter.oninput = async () => {
    const edit = ++edits;
    await sleep(150);
    if (edit !== edits) return;
    setQuery(fieldsOf(filter));
    refresh();
  };
}
