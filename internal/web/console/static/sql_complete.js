// Completes keywords, tables and views, and the columns and nested fields of the tables in the statement at the cursor.
import { ifNotIn, keywordCompletionSource } from "./codemirror.js";
import { visible } from "./dom.js";
import { namespaces, schemaOf, tables } from "./sql_catalog.js";
import { dialect, identifier } from "./sql_dialect.js";
import { pathBefore, referencesIn } from "./sql_scope.js";
import { statementsOf, tokensOf } from "./sql_statements.js";

/** @import {Completion, CompletionContext} from "./codemirror.js" */
/**
 * @typedef {{path: string[], type: string, boost?: number}} Entry a column or a nested field
 * @typedef {{names: string[], entries: Entry[]}} Table names are those that can qualify its columns
 */

const maxTablesPerQuery = 8;

/** @type {(a: string, b: string) => boolean} */
const isSameName = (a, b) => a.toLowerCase() === b.toLowerCase();

/** @type {(a: string[], b: string[]) => boolean} */
const isSamePath = (a, b) => a.length === b.length && a.every((name, i) => isSameName(name, b[i]));

/** @type {(name: string, detail: string, boost?: number) => Completion} */
const option = (name, detail, boost) => ({ label: name, detail, boost });

const tableOptions = () => tables.map(({ table, view }) => option(table, view ? "view" : "table"));

/**
 * Returns the statement that is being written, and where it begins. Text after a semicolon belongs to the next one.
 * @param {CompletionContext} context
 */
function statementAround({ state, pos }) {
  const text = state.doc.toString();
  const statements = statementsOf(text);
  const from = statements.findLast(({ to }) => to <= pos && text[to - 1] === ";")?.to ?? 0;
  const to = statements.find(({ to }) => to > pos)?.to ?? text.length;
  return { from, text: text.slice(from, to) };
}

/**
 * Reads the tables of a statement. Until it names one, those that are open in the list stand in.
 * @param {string} statement
 * @returns {Promise<Table[]>}
 */
function tablesIn(statement) {
  const open = [...document.querySelectorAll("#sources [open] summary")].map((summary) => ({ name: summary.textContent }));
  const named = referencesIn(statement);
  /** @type {import("./sql_scope.js").Reference[]} */
  const references = named.length > 0 ? named : open;

  const loads = references
    .flatMap(({ name, alias }) => {
      const source = tables.find(({ table }) => isSameName(name, table)) ?? tables.find(({ topic }) => name === topic);
      return source ? { source, names: [name, alias ?? name] } : [];
    })
    .slice(0, maxTablesPerQuery)
    .map(async ({ source, names }) => {
      const schema = await schemaOf(source).catch(() => null); // The list of tables shows such a failure.
      const columns = (schema?.columns ?? []).map(({ name, type, role }) => ({ path: [name], type, boost: role ? 2 : 1 }));
      return { names, entries: [...columns, ...(schema?.fields ?? [])] };
    });
  return Promise.all(loads);
}

/**
 * Returns a table's columns for an empty path, and otherwise the fields of the struct at the path.
 * @type {(table: Table, path: string[], hasSubscript: boolean) => Completion[]}
 */
function optionsBelow({ entries }, path, hasSubscript) {
  const parent = entries.find((entry) => isSamePath(entry.path, path));
  const needsSubscript = parent !== undefined && /^(list|map)\b|\]$/i.test(parent.type);
  if (needsSubscript && !hasSubscript) return [];

  const children = entries.filter((entry) => isSamePath(entry.path.slice(0, -1), path));
  return children.map((child) => option(child.path[path.length], child.type, child.boost));
}

/**
 * Returns what can follow a path, which may begin with a namespace and a table.
 * @type {(inScope: Table[], path: {names: string[], hasSubscript: boolean}) => Completion[]}
 */
function optionsAfter(inScope, { names, hasSubscript }) {
  if (names.length === 0) {
    const qualifiers = inScope.map((table) => option(table.names[1], "table"));
    return [...inScope.flatMap((table) => optionsBelow(table, [], false)), ...qualifiers];
  }

  const [first, ...rest] = names.length > 1 && namespaces.includes(names[0]) ? names.slice(1) : names;
  const qualified = inScope.filter((table) => table.names.some((name) => isSameName(name, first)));
  const ofTables = qualified.flatMap((table) => optionsBelow(table, rest, hasSubscript));
  return ofTables.length > 0 ? ofTables : inScope.flatMap((table) => optionsBelow(table, names, hasSubscript));
}

/**
 * Gives an option the text to insert, and reveals invisible characters. After an opening quote, its label has quotes too.
 * @type {(completion: Completion, isQuoted: boolean) => Completion}
 */
function written(completion, isQuoted) {
  const apply = isQuoted ? `"${completion.label.replaceAll('"', '""')}"` : identifier(completion.label);
  const label = isQuoted ? apply : completion.label;
  return { ...completion, label, apply, displayLabel: visible(label) === label ? undefined : visible(label) };
}

/**
 * Returns the statement at the cursor, the name that has been begun there, and the statement's text before that name.
 * @param {CompletionContext} context
 */
function placeOf(context) {
  const statement = statementAround(context);
  const typed = statement.text.slice(0, context.pos - statement.from);
  const last = [...tokensOf(typed)].at(-1);
  const begun = last?.to === typed.length && /^["a-z_\P{ASCII}]/iu.test(last.word) ? last.word : "";
  return { statement: statement.text, begun, before: typed.slice(0, typed.length - begun.length) };
}

/** @param {CompletionContext} context */
async function completeNames(context) {
  const { statement, begun, before } = placeOf(context);
  const path = pathBefore(before);
  if (!path || (!begun && path.names.length === 0 && !context.explicit)) return null;

  const expectsTable = /\b(from|join|describe|summarize)\s+(\w+\.)?$/i.test(before);
  const options = expectsTable ? tableOptions() : optionsAfter(await tablesIn(statement), path);
  const mayBeATable = !expectsTable && path.names.every((name) => namespaces.includes(name));
  if (mayBeATable) options.push(...tableOptions());

  // The editor has added the closing quote.
  const isQuoted = begun.startsWith('"');
  const isClosed = isQuoted && context.state.sliceDoc(context.pos, context.pos + 1) === '"';
  return {
    from: context.pos - begun.length,
    to: isClosed ? context.pos + 1 : undefined,
    options: options.map((completion) => written(completion, isQuoted)),
    validFor: isQuoted ? undefined : /^\w*$/,
  };
}

/** @type {(label: string, kind: string) => Completion} */
const keyword = (label, kind) => ({ label: kind === "variable" ? label : label.toUpperCase(), boost: -1 });
const keywords = keywordCompletionSource(dialect, false, keyword);

/** @param {CompletionContext} context */
const completeKeywords = (context) => (/\.\s*$/.test(placeOf(context).before) ? null : keywords(context));

export const completionSources = [ifNotIn(["String", "LineComment", "BlockComment"], completeNames), completeKeywords];
