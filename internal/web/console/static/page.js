// Behaviour of every page: dialogs, the search shortcut, the loading bar and live updates.
import { call, explain, goTo, sleep } from "./api.js";
import { showRecordCount } from "./confirm.js";
import { enableArguments, find, openDialog } from "./dom.js";
import { submit } from "./forms.js";
import "./live.js";
import { fitSettingInput } from "./settings.js";
import { openProduce, openTable } from "./topic_schemas.js";

addEventListener("submit", submit);
addEventListener("change", enableArguments);
if (document.getElementById("check")) enableArguments();

addEventListener("click", async ({ target }) => {
  if (!(target instanceof HTMLElement)) return;
  if (target.dataset.open === "setting") fitSettingInput(target.dataset);
  if (target.dataset.open === "produce" && target.dataset.topic) await openProduce(target.dataset.topic);
  else if (target.dataset.open === "table" && target.dataset.topic) await openTable(target.dataset.topic);
  else if (target.dataset.open) openDialog(target.dataset.open, target.dataset);
  const recordCount = target.dataset.open && document.querySelector("[open] [data-count]");
  if (recordCount instanceof HTMLElement) await showRecordCount(recordCount);
  if ("close" in target.dataset) target.closest("dialog")?.close();
  if ("copy" in target.dataset && target.nextElementSibling) {
    if (navigator.clipboard) await navigator.clipboard.writeText(target.dataset.copy || target.nextElementSibling.textContent);
    else getSelection()?.selectAllChildren(target.nextElementSibling); // plain HTTP has no clipboard API
    target.textContent = navigator.clipboard ? "Copied" : "Selected";
    await sleep(1500);
    target.textContent = "Copy";
  }
});

const createTable = document.querySelector("[data-open=table][data-topic]");
if (location.hash === "#create-table" && createTable instanceof HTMLElement) createTable.click();

document.getElementById("logout")?.addEventListener("click", async () => {
  try {
    await call("DELETE", "/session");
    goTo("/login");
  } catch (error) {
    find("#stale", HTMLElement).textContent = explain(error);
  }
});

addEventListener("keydown", (event) => {
  const search = document.querySelector("[type=search]");
  if (event.key === "/" && search instanceof HTMLElement && !document.activeElement?.closest("dialog, input, #editor")) {
    event.preventDefault();
    search.focus();
  }
});

addEventListener("beforeunload", async () => {
  document.body.ariaBusy = "true";
  await sleep(3000); // no event reports a cancelled navigation
  document.body.ariaBusy = null;
});
