// Finds the statements of a text by DuckDB's rules for strings, quoted names and comments.

/** @import {Target} from "./sql_editor.js" */
/** @typedef {{from: number, to: number}} Range in UTF-16 units, as in the editor */

// A string or name without its closing quote reaches to the end of the text. A word is one token, so that the e of "else'"
// does not begin a string with escapes, and a $ within a name does not begin a quote.
const token = new RegExp(
  [
    /--[^\r\n]*/,
    /\/\*/,
    /e'(?:[^'\\]|\\.|'')*'?/,
    /'[^']*'?/,
    /"(?:[^"]|"")*"?/,
    /(\$(?:[a-z_\P{ASCII}][\w\P{ASCII}]*)?\$).*?(?:\1|$)/u,
    /[a-z_\P{ASCII}][\w$\P{ASCII}]*/u,
    /\S/,
  ]
    .map(({ source }) => source)
    .join("|"),
  "gisu",
);

/**
 * Returns the end of a block comment, which may contain others.
 * @param {string} text
 * @param {number} from
 */
function commentEnd(text, from) {
  const mark = /\/\*|\*\//g;
  mark.lastIndex = from;
  let depth = 0;
  for (let found = mark.exec(text); found; found = mark.exec(text)) {
    depth += found[0] === "/*" ? 1 : -1;
    if (depth === 0) return mark.lastIndex;
  }
  return text.length;
}

/**
 * Yields the words, strings, quoted names and signs of a text, without its comments.
 * @param {string} text
 */
export function* tokensOf(text) {
  const pattern = new RegExp(token); // Each reading needs a position of its own.
  for (let found = pattern.exec(text); found; found = pattern.exec(text)) {
    const [word] = found;
    if (word === "/*") pattern.lastIndex = commentEnd(text, found.index);
    const isBlank = word === "/*" || word.startsWith("--") || !word.trim();
    if (!isBlank) yield { word, from: found.index, to: pattern.lastIndex };
  }
}

/**
 * Returns each statement from its first word to its semicolon, or to its last word if it has none.
 * @param {string} text
 */
export function statementsOf(text) {
  /** @type {Range[]} */
  const statements = [];
  /** @type {Range | undefined} */
  let open;

  for (const { word, from, to } of tokensOf(text)) {
    if (word === ";" && !open) continue;

    if (!open) {
      open = { from, to };
      statements.push(open);
    }
    open.to = to;
    if (word === ";") open = undefined;
  }
  return statements;
}

/**
 * Returns the index of the statement at a cursor, or -1 if there is none. A statement also owns the rest of its last line,
 * and the lines above it.
 * @param {string} text
 * @param {Range[]} statements
 * @param {number} cursor
 */
export function statementAt(text, statements, cursor) {
  const next = statements.findIndex(({ to }) => cursor <= to);
  if (next < 0) return statements.length - 1;

  const isBetween = next > 0 && cursor < statements[next].from;
  const followsOnItsLine = isBetween && !text.slice(statements[next - 1].to, cursor).includes("\n");
  return followsOnItsLine ? next - 1 : next;
}

/**
 * Finds an earlier target in a text, which may have been edited around it. It returns undefined if that has changed.
 * @param {Target} earlier
 * @param {string} text
 * @returns {Target | undefined}
 */
export function locate(earlier, text) {
  const { query } = earlier;
  if (earlier.isSelection) {
    const from = text.startsWith(query, earlier.from) ? earlier.from : text.indexOf(query);
    return from < 0 ? undefined : { ...earlier, from };
  }

  /** @param {string} whole */
  const textsOf = (whole) => statementsOf(whole).map(({ from, to }) => whole.slice(from, to).replace(/\s*;$/, ""));
  const [wanted] = textsOf(query);
  const statements = textsOf(text);
  const number = statements[earlier.number - 1] === wanted ? earlier.number : statements.indexOf(wanted) + 1;
  return number === 0 ? undefined : { ...earlier, number, statements: statements.length };
}
