// The tables and views that the user may read, their columns, and example queries for them.
import { call, fromScript, urlOf } from "./api.js";
import { find } from "./dom.js";
import { identifier } from "./sql_dialect.js";

/**
 * @typedef {{topic: string, table: string, view?: boolean}} Source
 * @typedef {{name: string, type: string, full_type?: string, role?: string}} Column
 * @typedef {{columns: Column[], fields?: {path: string[], type: string}[], prefix: string, warning?: string}} Schema
 * @typedef {{title: string, query: string, chart: string}} Example
 */

/** New records can add columns, so a table's are read again after this many milliseconds. */
const schemaLifetime = 30_000;
const maxExampleColumns = 12;

const { dataset } = find("#sql", HTMLElement);

/** @type {Source[]} */
export let sources = JSON.parse(dataset.sources ?? "[]");
export let tables = sources.filter((source) => source.table);
export const namespaces = [`${dataset.namespace}`, `${dataset.namespace}_live`];

/** @type {Map<string, Promise<Schema>>} */
const schemas = new Map();

/** Reads the list again, after a statement has changed a view. */
export async function reloadSources() {
  const response = await fetch(urlOf("/sql"), { headers: fromScript });
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  sources = JSON.parse(find("#sql", HTMLElement, page).dataset.sources ?? "[]");
  tables = sources.filter((source) => source.table);
  schemas.clear();
}

/**
 * Returns a table's columns, with those of the records' fields before Kafka's.
 * @param {Source} source
 */
export function schemaOf({ topic, view }) {
  const cached = schemas.get(topic);
  if (cached) return cached;

  const loading = loadSchema(`/${view ? "views" : "tables"}/${topic}/columns`);
  const forget = () => schemas.delete(topic);
  schemas.set(topic, loading);
  loading.then(() => setTimeout(forget, schemaLifetime), forget);
  return loading;
}

/** @param {string} path */
async function loadSchema(path) {
  /** @type {Schema} */
  const schema = await (await call("GET", path)).json();
  schema.columns.sort((a, b) => Number(!a.role) - Number(!b.role));
  return schema;
}

/**
 * Returns queries for a table. The first one lists its newest records.
 * @param {Source} source
 * @returns {Promise<Example[]>}
 */
export async function examplesOf(source) {
  const from = `FROM ${identifier(source.table)}`;
  const someRows = `SELECT *\n${from}\nLIMIT 100`;
  if (source.view) return [{ title: "Some rows", query: someRows, chart: "" }];

  const schema = await schemaOf(source).catch(() => null); // Running the query tells the user what is wrong.
  if (!schema?.columns.length) return [{ title: "Some records", query: someRows, chart: "" }];

  const [time, key, value] = ["timestamp", "key", "value"].map((name) => identifier(schema.prefix + name));
  const fields = schema.columns.filter((column) => column.role);
  const content = fields.length ? fields.map(({ name }) => identifier(name)) : [value];
  const selected = fields.length > maxExampleColumns ? "*" : [time, key, ...content].join(", ");
  const category = fields.find(({ name, type }) => type === "string" && !/id$/i.test(name))?.name ?? `${schema.prefix}partition`;
  return [
    { title: "The newest records", query: `SELECT ${selected}\n${from}\nORDER BY ${time} DESC\nLIMIT 100`, chart: "" },
    {
      title: "Records per minute",
      query: `SELECT date_trunc('minute', ${time}) AS minute, count(*) AS records\n${from}\nGROUP BY 1\nORDER BY 1 DESC LIMIT 60`,
      chart: "line",
    },
    {
      title: `Records by ${category}`,
      query: `SELECT ${identifier(category)}, count(*) AS records\n${from}\nGROUP BY 1\nORDER BY 2 DESC LIMIT 20`,
      chart: "bar",
    },
  ];
}
