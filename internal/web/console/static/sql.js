// The SQL page. Only a click or a key starts a query, never the address, which another site can choose.
import { ApiError, askForLogin, call, explain, isTemporary, sleep } from "./api.js";
import { button, element, find, openDialog, visible } from "./dom.js";
import { reloadSources } from "./sql_catalog.js";
import { Editor } from "./sql_editor.js";
import { readLink, writeLink } from "./sql_link.js";
import { openRecent, remember } from "./sql_recent.js";
import { download, dropResult, onViewChange, prepareView, sentence, showResult, viewToShare } from "./sql_result.js";
import { Runner } from "./sql_runner.js";
import { listSources, suggest } from "./sql_sources.js";
import { locate } from "./sql_statements.js";
import { plainView } from "./sql_view.js";

const runButton = find("#run", HTMLButtonElement);
const stopButton = find("#stop", HTMLButtonElement);
const downloadButton = find("#download", HTMLButtonElement);
const shareButton = find("#share", HTMLButtonElement);
const refresh = find("#refresh", HTMLSelectElement);
const problem = find("#problem", HTMLElement);
const linkNotes = find("#link-notes", HTMLElement);
const done = find("#done", HTMLElement);
const viewKind = find("#save-view [name=kind]", HTMLSelectElement);

/**
 * The editor's text when the user last ran a query, and the part of it that was sent.
 * @type {{text: string, target: import("./sql_editor.js").Target} | undefined}
 */
let lastRun;
let linkTimer = 0;
const editor = new Editor(find("#editor", HTMLElement), () => {
  clearTimeout(linkTimer);
  linkTimer = setTimeout(saveLink, 400); // Browsers limit how often a page may change its address.
  showState();
});

const runner = new Runner({
  onState: showState,
  onError: showError,
  onResult(result) {
    problem.replaceChildren();
    if (result.columns.length > 0) showResult(result, runner.state === "refreshing");
    else showDone(result.warnings ?? []);
    if (runner.state === "running") saveLink(); // Another query may have got another view.
  },
});

/** @type {import("./sql_sources.js").Actions} */
const actions = {
  insert: (text) => editor.insert(text),
  run({ query, chart }) {
    editor.replace(query);
    prepareView(plainView(chart), query);
    scrollTo(0, 0);
    run();
  },
};

/** The link runs the query whose result is shown, wherever the cursor is, unless that query has been edited. */
function saveLink() {
  const { query, from, isSelection, number, statements } = (lastRun && locate(lastRun.target, editor.text)) ?? editor.target;
  const selection = isSelection ? `${from}-${from + query.length}` : "";
  const statement = !isSelection && number < statements ? `${number}` : "";
  return writeLink({ q: editor.text, statement, selection, view: viewToShare(query), refresh: refresh.value });
}

function run() {
  const { target, text } = editor;
  const isRepeated = runner.state === "running" && runner.query === target.query;
  if (runButton.disabled || isRepeated || !target.query.trim()) return;

  problem.replaceChildren();
  linkNotes.replaceChildren();
  done.replaceChildren();
  editor.clearError();
  remember(target.query);
  lastRun = { text, target };
  saveLink();
  runner.run(target.query);
}

function runLabel() {
  const { isSelection, number, statements } = editor.target;
  if (isSelection) return "Run selection";
  return statements > 1 ? `Run statement ${number}` : "Run";
}

function progressText() {
  if (runner.state === "running") return "Running…";
  if (runner.state === "downloading") return "Preparing the file…";
  if (runner.state === "stopped") return "Stopped";
  if (runner.state === "idle") return editor.text && !runner.query ? "Not run yet" : "";
  if (editor.text !== lastRun?.text) return runner.isActive ? "Refreshing the query as you last ran it" : "Edited since the last run";
  if (!runner.isActive) return "";
  return problem.hasChildNodes() ? "Trying again…" : "Live";
}

function showState() {
  const progress = find("#progress", HTMLElement);
  progress.textContent = progressText();
  progress.className = progress.textContent === "Live" ? "state good" : "muted";

  find("#run-label", HTMLElement).textContent = runLabel();
  if (!runner.isActive && document.activeElement === stopButton) runButton.focus();
  stopButton.disabled = !runner.isActive;
  downloadButton.disabled = runner.state === "running";
  find("#result", HTMLElement).ariaBusy = runner.state === "running" ? "true" : null;
}

/** @param {unknown} error */
function showError(error) {
  const isRefresh = runner.state === "refreshing";
  const message = visible(explain(error));
  problem.replaceChildren(element("pre", "", isRefresh ? `The result is out of date: ${message}` : message));
  if (!isRefresh) dropResult();
  if (!(error instanceof ApiError)) return;

  if (error.cause === 401) problem.append(button("link", askForLogin, "Log in"));
  if (error.position && editor.text === lastRun?.text) {
    const { line, column, go } = editor.markError(lastRun.target, error.position.offset, message);
    problem.append(button("link", go, `Go to line ${line}, column ${column}`));
  }
}

/**
 * Confirms a statement about views.
 * @param {string[]} notes
 */
async function showDone(notes) {
  dropResult();
  done.textContent = ["The statement has run.", ...notes.map(sentence)].join("\n");
  await reloadSources().catch(() => {}); // The list is only a help, and the next visit corrects it.
  listSources(actions);
}

function enableViewOptions() {
  for (const input of document.querySelectorAll("#save-view .fields input")) input.toggleAttribute("disabled", viewKind.value === "VIEW");
}

function offerToSave() {
  openDialog("save-view", { query: editor.target.query });
  enableViewOptions();
  if (!editor.target.query.trim()) find("#save-view .error", HTMLElement).textContent = "Write a query first.";
}

async function openLink() {
  clearTimeout(linkTimer);
  runner.reset();
  lastRun = undefined;
  dropResult();
  problem.replaceChildren();
  done.replaceChildren();

  const before = editor.text;
  const link = await readLink();
  if (editor.text !== before) return; // The user has begun to type while a table's columns were read.

  if (![...refresh.options].some(({ value }) => value === link.refresh)) refresh.add(new Option(`Every ${link.refresh} s`, link.refresh));
  refresh.value = link.refresh;
  runner.refreshEvery(Number(link.refresh));
  editor.replace(link.q);
  editor.goToStatement(Number(link.statement));
  const [from, to] = link.selection.split("-").map(Number);
  if (link.selection) editor.select(from, to);
  prepareView(link.view, editor.target.query);
  linkNotes.textContent = link.notes.join("\n");
  await suggest(link.q, actions);
}

async function share() {
  const link = saveLink();
  const isEdited = lastRun && !locate(lastRun.target, editor.text);
  linkNotes.textContent = isEdited ? "The link has the query as you have edited it, and not as you last ran it.\n" : "";
  try {
    await navigator.clipboard.writeText(link);
  } catch {
    // Plain HTTP has no clipboard API.
    linkNotes.append("Copy this link: ", element("code", "", link));
    return getSelection()?.selectAllChildren(find("code", HTMLElement, linkNotes));
  }
  shareButton.textContent = "Copied";
  await sleep(1500);
  shareButton.textContent = "Copy link";
}

/** Says why SQL is off until it is on, since installing DuckDB needs no restart. */
async function awaitEngine() {
  const notice = find("#off", HTMLElement);
  for (; ; await sleep(3000)) {
    try {
      const { enabled, reason } = await (await call("GET", "/sql")).json();
      const text = enabled ? "" : `Queries cannot run here. ${sentence(reason)}`;
      if (notice.textContent !== text) notice.textContent = text;
      runButton.disabled = !enabled;
      if (enabled) return;
    } catch (error) {
      runButton.disabled = false; // Running a query shows the error.
      if (!isTemporary(error)) return;
    }
  }
}

runButton.onclick = run;
stopButton.onclick = () => {
  if (runner.state === "running") dropResult();
  runner.stop();
};
downloadButton.onclick = () => download(runner);
shareButton.onclick = share;
viewKind.onchange = enableViewOptions;
document.getElementById("save")?.addEventListener("click", offerToSave);
refresh.onchange = () => {
  runner.refreshEvery(Number(refresh.value));
  saveLink();
};
onViewChange(saveLink);
find("#show-recent", HTMLElement).onclick = () => openRecent((query) => editor.replace(query));
find(".skip", HTMLElement).onclick = (event) => {
  event.preventDefault(); // Its fragment would replace the query.
  find("#main", HTMLElement).focus();
};

addEventListener("keydown", (event) => {
  const isShortcut = event.key === "Enter" && (event.ctrlKey || event.metaKey);
  if (!isShortcut || event.repeat || document.activeElement?.closest("a, dialog")) return;
  event.preventDefault();
  run();
});
addEventListener("hashchange", openLink);

if (navigator.platform.startsWith("Mac")) find("#shortcut", HTMLElement).textContent = "⌘ Enter";
listSources(actions);
openLink();
awaitEngine();
