// Completes keywords, tables and views, and the columns of the tables that a query names.
import { ifNotIn, keywordCompletionSource, schemaCompletionSource } from "./codemirror.js";
import { visible } from "./dom.js";
import { namespaces, schemaOf, tables } from "./sql_catalog.js";
import { dialect, identifier } from "./sql_dialect.js";

/** @import {Completion, CompletionContext} from "./codemirror.js" */

const maxTablesPerQuery = 8;

/** @type {(name: string, detail: string, boost?: number) => Completion} */
const option = (name, detail, boost) => ({ label: name, apply: identifier(name), detail, boost });

const tableOptions = () => tables.map(({ table, view }) => option(table, view ? "view" : "table"));

/**
 * Returns the columns of the tables in a query, by the name under which it has them.
 * @param {string} query
 */
async function columnsIn(query) {
  const names = new Set([...query.matchAll(/"([^"]*)"|\w+/g)].map(([word, quoted]) => quoted ?? word));
  const loads = [...names]
    .flatMap((name) =>
      tables.filter(({ topic, table }) => name === topic || name.toLowerCase() === table).map((source) => ({ name, source })),
    )
    .slice(0, maxTablesPerQuery)
    .map(async ({ name, source }) => {
      const schema = await schemaOf(source).catch(() => null); // The list of tables shows such a failure.
      const options = (schema?.columns ?? []).map((column) => option(column.name, column.type, column.role ? 2 : 1));
      return { name: name.replaceAll(".", "\\."), options }; // CodeMirror would take a dot for a separator.
    });
  return Object.fromEntries((await Promise.all(loads)).map(({ name, options }) => [name, options]));
}

/**
 * Corrects an option that CodeMirror has put in quotes without doubling those inside, and reveals invisible characters.
 * @param {Completion} completion
 */
function escaped(completion) {
  const { label } = completion;
  const apply = completion.apply ?? (label.startsWith('"') ? `"${label.slice(1, -1).replaceAll('"', '""')}"` : label);
  return { ...completion, apply, displayLabel: visible(label) === label ? undefined : visible(label) };
}

/** @param {CompletionContext} context */
async function completeNames(context) {
  const expectsTable = context.matchBefore(/\b(from|join|describe|summarize)\s+(\w+\.)?\w*/i);
  const word = context.matchBefore(/\w*/);
  if (expectsTable && word) return word.text || context.explicit ? { from: word.from, options: tableOptions(), validFor: /^\w*$/ } : null;

  // Until the query names a table, those that are open in the list stand in.
  const query = context.state.doc.toString();
  const open = [...document.querySelectorAll("#sources [open] summary")].map((name) => name.textContent);
  const columns = await columnsIn(/\bfrom\b/i.test(query) ? query : open.join(" "));
  const schema = { ...Object.fromEntries(namespaces.map((name) => [name, columns])), ...columns };
  const initial = word?.text.charAt(0).toLowerCase() ?? "";
  const someTables = tableOptions()
    .filter(({ label }) => label.startsWith(initial))
    .slice(0, 1000); // Adding them takes quadratic time.
  const result = await schemaCompletionSource({ dialect, schema, tables: [...someTables, ...Object.values(columns).flat()] })(context);
  return result && { ...result, options: result.options.map(escaped) };
}

/** @type {(label: string, kind: string) => Completion} */
const keyword = (label, kind) => ({ label: kind === "variable" ? label : label.toUpperCase(), boost: -1 });

export const completionSources = [
  ifNotIn(["String", "LineComment", "BlockComment"], completeNames),
  keywordCompletionSource(dialect, false, keyword),
];
