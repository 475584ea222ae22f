// The editor of the SQL page. In a shadow root CodeMirror adopts its style sheets, so it needs no inline styles.
import * as cm from "./codemirror.js";
import { completionSources } from "./sql_complete.js";
import { dialect } from "./sql_dialect.js";
import { statementAt, statementsOf } from "./sql_statements.js";

/**
 * @typedef {object} Target The part of the text that Run sends.
 * @property {string} query
 * @property {number} from where it begins
 * @property {boolean} isSelection
 * @property {number} number of the statement at the cursor, from 1
 * @property {number} statements in the text
 */

const selected = "color-mix(in srgb, var(--accent) 24%, transparent)";

const theme = cm.EditorView.theme({
  "&": { maxHeight: "45vh" },
  "&.cm-focused": { outline: "none" }, // The card's border shows the focus.
  ".cm-scroller": { overflow: "auto", font: "var(--mono)", fontSize: "13px" },
  ".cm-content": { minHeight: "104px", padding: "10px 0" },
  ".cm-gutters": { padding: "0 4px 0 8px", border: "none", background: "none", color: "var(--muted)" },
  ".cm-cursor": { borderLeftColor: "var(--text)" },
  ".cm-placeholder": { color: "var(--muted)" },
  ".cm-selectionBackground, &.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground": { background: selected },
  "&.cm-focused .cm-matchingBracket": { background: selected },
  ".cm-lintRange-error": { background: "color-mix(in srgb, var(--bad) 14%, transparent)", textDecoration: "underline wavy var(--bad)" },
  ".cm-tooltip": { overflow: "hidden", border: "1px solid var(--control)", borderRadius: "6px", background: "var(--surface)" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { maxHeight: "17em", font: "var(--mono)" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { display: "flex", gap: "10px", padding: "5px 10px" },
  ".cm-tooltip-autocomplete ul li[aria-selected]": { background: selected, color: "inherit" },
  ".cm-tooltip-autocomplete ul:not(:has([aria-selected])) li:first-child::after": { content: '"Tab"', color: "var(--accent)" },
  ".cm-completionLabel": { marginRight: "auto" },
  ".cm-completionMatchedText": { fontWeight: "700", textDecoration: "none" },
  ".cm-completionDetail": { color: "var(--muted)", fontStyle: "normal" },
});

const colours = cm.HighlightStyle.define([
  { tag: [cm.tags.keyword, cm.tags.typeName], color: "var(--accent)" },
  { tag: cm.tags.standard(cm.tags.name), color: "light-dark(#7a45c7, #bda0f5)" },
  { tag: cm.tags.string, color: "var(--good)" },
  { tag: cm.tags.special(cm.tags.string), color: "inherit" }, // a quoted name
  { tag: [cm.tags.number, cm.tags.bool, cm.tags.null], color: "var(--warn)" },
  { tag: cm.tags.comment, color: "var(--muted)", fontStyle: "italic" },
]);

/**
 * Accepts the selected completion, or else the first. None is selected at first, or Enter would replace an alias at the end
 * of a line with a keyword.
 * @param {cm.EditorView} view
 */
function complete(view) {
  if (!cm.selectedCompletion(view.state)) cm.moveCompletionSelection(true)(view);
  return cm.acceptCompletion(view);
}

// Without a list of completions, Tab leaves the editor. Mod-Enter belongs to the page.
const keys = [
  { key: "Tab", run: complete },
  { key: "Mod-Enter", run: cm.closeCompletion, preventDefault: true },
  ...cm.closeBracketsKeymap,
  ...cm.defaultKeymap.filter(({ key }) => key !== "Mod-Enter"),
  ...cm.historyKeymap,
];

/**
 * Replaces a selection with typed text. Chromium would keep the old text's colour in an inline style, which the content
 * security policy forbids.
 * @param {InputEvent} event
 * @param {cm.EditorView} view
 */
function typeOverSelection({ inputType, data }, view) {
  const { from, to } = view.state.selection.main;
  if (inputType !== "insertText" || !data || from === to) return false;

  const insert = () => view.state.update(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
  const isHandled = view.state.facet(cm.EditorView.inputHandler).some((handle) => handle(view, from, to, data, insert));
  if (!isHandled) view.dispatch(insert());
  return true;
}

export class Editor {
  #view;

  /**
   * @param {HTMLElement} host
   * @param {() => void} onChange is called when the text or the selection changes
   */
  constructor(host, onChange) {
    const root = host.attachShadow({ mode: "open" });
    const extensions = [
      [theme, cm.lineNumbers(), cm.drawSelection(), cm.highlightSpecialChars(), cm.EditorView.lineWrapping],
      [dialect, cm.syntaxHighlighting(colours), cm.bracketMatching(), cm.closeBrackets()],
      [
        cm.history(),
        cm.keymap.of(keys),
        cm.autocompletion({ override: completionSources, icons: false, selectOnOpen: false, interactionDelay: 0 }),
      ],
      cm.EditorView.domEventHandlers({ beforeinput: typeOverSelection }),
      cm.placeholder("SELECT … FROM …"),
      cm.EditorView.contentAttributes.of({ "aria-label": "SQL query" }),
      cm.EditorView.updateListener.of((update) => (update.docChanged || update.selectionSet) && onChange()),
    ];
    this.#view = new cm.EditorView({ root, parent: root, extensions });
  }

  get text() {
    return this.#view.state.doc.toString();
  }

  /**
   * The selection, or else the statement at the cursor. A text with one statement is sent as it is.
   * @returns {Target}
   */
  get target() {
    const { text } = this;
    const selection = this.#view.state.selection.main;
    const statements = statementsOf(text);
    const index = statementAt(text, statements, selection.from);
    const isSelection = text.slice(selection.from, selection.to).trim() !== "";

    const atCursor = statements.length > 1 ? statements[index] : { from: 0, to: text.length };
    const { from, to } = isSelection ? selection : atCursor;
    return { query: text.slice(from, to), from, isSelection, number: index + 1, statements: statements.length };
  }

  /** @type {(from: number, to: number) => void} */
  select(from, to) {
    const { length } = this.#view.state.doc; // Line ends may have become shorter.
    this.#view.dispatch({ selection: { anchor: Math.min(from, length), head: Math.min(to, length) }, scrollIntoView: true });
  }

  /**
   * Puts the cursor into a statement, if the text has it.
   * @param {number} number from 1
   */
  goToStatement(number) {
    const statement = statementsOf(this.text)[number - 1];
    if (statement) this.#view.dispatch({ selection: { anchor: statement.from + 1 }, scrollIntoView: true });
  }

  /**
   * Replaces all text. Undo brings it back.
   * @param {string} text
   */
  replace(text) {
    const { state } = this.#view;
    const insert = state.toText(text);
    this.#view.dispatch({ changes: { from: 0, to: state.doc.length, insert }, selection: { anchor: insert.length }, userEvent: "replace" });
    this.clearError();
    this.#view.focus();
  }

  /** @param {string} text */
  insert(text) {
    this.#view.dispatch(this.#view.state.replaceSelection(text));
    this.#view.focus();
  }

  /**
   * Underlines the word at a place, and returns its line and column with a function that moves the cursor there.
   * @param {Target} target
   * @param {number} offset in its query, in code points
   * @param {string} message
   */
  markError(target, offset, message) {
    const from = target.from + [...target.query].slice(0, offset).join("").length;
    const word = target.query.slice(from - target.from).match(/^("[^"]*"|'[^']*'|[\p{L}\p{N}_]+|\S)/u)?.[0] ?? "";
    this.#view.dispatch(cm.setDiagnostics(this.#view.state, [{ from, to: from + word.length, severity: "error", message }]));

    const line = this.#view.state.doc.lineAt(from);
    const column = [...line.text.slice(0, from - line.from)].length + 1;
    const go = () => {
      this.#view.dispatch({ selection: { anchor: Math.min(from, this.text.length) }, scrollIntoView: true });
      this.#view.focus();
    };
    return { line: line.number, column, go };
  }

  clearError() {
    this.#view.dispatch(cm.setDiagnostics(this.#view.state, []));
  }
}
