// Behaviour of every page: dialogs, the search shortcut, the loading bar and live updates.
import { explain, sleep } from "./api.js";
import { find, openDialog } from "./dom.js";
import { submit } from "./forms.js";

addEventListener("submit", submit);

addEventListener("click", async ({ target }) => {
  if (!(target instanceof HTMLElement)) return;
  if (target.dataset.open) openDialog(target.dataset.open, target.dataset);
  if ("close" in target.dataset) target.closest("dialog")?.close();
  if ("copy" in target.dataset && target.nextElementSibling) {
    getSelection()?.selectAllChildren(target.nextElementSibling); // plain HTTP has no clipboard API
    await navigator.clipboard?.writeText(target.nextElementSibling.textContent);
    target.textContent = navigator.clipboard ? "Copied" : "Selected";
  }
});

addEventListener("keydown", (event) => {
  const search = document.querySelector("[type=search]");
  if (event.key === "/" && search instanceof HTMLElement && !document.activeElement?.closest("form")) {
    event.preventDefault();
    search.focus();
  }
});

addEventListener("beforeunload", async () => {
  document.body.ariaBusy = "true";
  await sleep(3000); // no event reports a cancelled navigation
  document.body.ariaBusy = null;
});

/**
 * Replaces a region with the server's current version, unless that would take away the focus, a selection or a tooltip.
 * @param {HTMLElement} region
 */
async function refresh(region) {
  const response = await fetch(location.origin + location.pathname + location.search, { signal: AbortSignal.timeout(30_000) });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  if (!response.ok) throw new Error(page.getElementById("failure")?.textContent ?? `status ${response.status}`);
  if (region.querySelector(":focus-visible, :active, rect:hover") || getSelection()?.type === "Range") return;
  region.replaceChildren(...find("#live", HTMLElement, page).childNodes);
}

/** @param {HTMLElement} region */
async function keepFresh(region) {
  for (;;) {
    await sleep(Number(region.dataset.refresh));
    if (document.hidden) continue;
    const failure = await refresh(region).catch(explain);
    find("#stale", HTMLElement).textContent = failure ? `These figures are out of date. Retrying: ${failure}` : "";
  }
}

const live = document.getElementById("live");
if (live) keepFresh(live);
