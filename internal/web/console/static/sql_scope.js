// Finds the tables that a statement reads, and the name that is being typed in it.
import { isReserved } from "./sql_dialect.js";
import { tokensOf } from "./sql_statements.js";

/** @typedef {{name: string, alias?: string}} Reference a table without its namespace */

const beforeTable = /^(from|join|describe|summarize|pivot|unpivot)$/;
const afterFromClause = /^(select|where|group|having|qualify|window|order|limit|union|except|intersect)$/;

/**
 * Returns the name that a token is, or undefined if it is a keyword or anything else.
 * @param {string | undefined} token
 */
function nameOf(token = "") {
  if (token.startsWith('"')) return token.replace(/^"|"$/g, "").replaceAll('""', '"');
  return /^[a-z_\P{ASCII}][\w$\P{ASCII}]*$/iu.test(token) && !isReserved(token) ? token : undefined;
}

/**
 * Reads a table's name and alias, which begin at an index.
 * @type {(tokens: string[], at: number) => Reference[]}
 */
function referenceAt(tokens, at) {
  let last = at;
  while (tokens[last + 1] === ".") last += 2;

  const name = nameOf(tokens[last]);
  const alias = nameOf(tokens[last + (tokens[last + 1]?.toLowerCase() === "as" ? 2 : 1)]);
  return name === undefined ? [] : [{ name, alias }];
}

/**
 * Returns the tables that a statement names, also in its subqueries.
 * @param {string} statement
 */
export function referencesIn(statement) {
  const tokens = [...tokensOf(statement)].map(({ word }) => word);
  const references = [];
  const isInFrom = [false]; // for the statement, and for each open bracket
  for (const [i, token] of tokens.entries()) {
    const word = token.toLowerCase();
    const depth = isInFrom.length - 1;
    if (/^[([{]$/.test(word)) isInFrom.push(false);
    else if (/^[)\]}]$/.test(word) && depth > 0) isInFrom.pop();
    else if (word === "from" || afterFromClause.test(word)) isInFrom[depth] = word === "from";

    if (beforeTable.test(word) || (word === "," && isInFrom[depth])) references.push(...referenceAt(tokens, i + 1));
  }
  return references;
}

/**
 * Returns the names that precede the dot at the end of a text, as o and items do in "o.items[1].". The path is empty if the
 * text ends with no dot, and undefined if the dot follows something else than names.
 * @param {string} text
 */
export function pathBefore(text) {
  const tokens = [...tokensOf(text)].map(({ word }) => word);
  const hasSubscript = tokens.at(-1) === "." && tokens.at(-2) === "]";

  const names = [];
  while (tokens.pop() === ".") {
    while (tokens.at(-1) === "]") tokens.length = Math.max(0, tokens.lastIndexOf("["));
    const token = tokens.pop();
    const name = nameOf(token) ?? (tokens.at(-1) === "." ? token : undefined); // A keyword needs no quotes after a dot.
    if (name === undefined) return undefined;
    names.unshift(name);
  }
  return { names, hasSubscript };
}
