// The list of tables beside the editor, and the examples below it.
import { explain, urlOf } from "./api.js";
import { button, count, element, find, visible } from "./dom.js";
import { examplesOf, schemaOf, sources, tables } from "./sql_catalog.js";
import { identifier } from "./sql_dialect.js";

/** @import {Example, Source} from "./sql_catalog.js" */
/** @typedef {{insert: (text: string) => void, run: (example: Example) => void}} Actions */

const maxListed = 100;

/**
 * @param {Source} source
 * @param {Actions} actions
 */
async function columnsOf(source, actions) {
  try {
    const { columns, warning } = await schemaOf(source);
    const entries = columns.map(({ name, type, full_type }) => {
      const entry = button("entry", () => actions.insert(identifier(name)), element("code", "", visible(name)), element("small", "", type));
      entry.title = visible(`Insert ${name} (${full_type ?? type})`);
      return entry;
    });
    return warning ? [...entries, element("p", "", `Some columns may be missing: ${warning}.`)] : entries;
  } catch (error) {
    return [element("p", "", `The columns cannot be read: ${explain(error)}`)];
  }
}

/**
 * @param {Source} source
 * @param {Actions} actions
 */
function tableEntry(source, actions) {
  const name = element("summary", "", source.table);
  name.title = source.view ? `The view ${source.table}` : `The table of the topic ${source.topic}`;
  const columns = element("div", "", element("p", "", "Reading…"));
  const details = element("details", "", name, columns);
  details.dataset.table = source.table;
  details.ontoggle = async () => {
    if (details.hasAttribute("open")) columns.replaceChildren(...(await columnsOf(source, actions)));
  };

  const query = button("link", async () => actions.run((await examplesOf(source))[0]), "Query");
  query.ariaLabel = `Query ${source.table}`;
  return element("div", "source", query, details);
}

/** @param {Source} source */
function topicEntry({ topic }) {
  const link = element("a", "entry", element("code", "", topic), "Create table");
  link.setAttribute("href", urlOf(`/topics/${topic}#create-table`));
  return link;
}

/**
 * @param {Source[]} list
 * @param {(source: Source) => HTMLElement} entryOf
 */
function firstEntries(list, entryOf) {
  const entries = list.slice(0, maxListed).map(entryOf);
  if (list.length > maxListed) entries.push(element("p", "", `Filter to find the other ${count(list.length - maxListed)}.`));
  return entries;
}

/** @param {Actions} actions */
export function listSources(actions) {
  const filter = find("#sources input", HTMLInputElement);
  const list = find("#sources .list", HTMLElement);
  const show = () => {
    const text = filter.value.trim().toLowerCase();
    const matches = sources.filter(({ topic, table }) => topic.toLowerCase().includes(text) || table.includes(text));
    const withTable = matches.filter(({ table, view }) => table && !view);
    const views = matches.filter(({ view }) => view);
    const without = matches.filter(({ table }) => !table);

    list.replaceChildren(...firstEntries(withTable, (source) => tableEntry(source, actions)));
    if (withTable.length === 0) list.append(element("p", "", text ? "No table matches." : "No tables yet."));
    if (views.length > 0) list.append(element("h3", "", "Views"), ...firstEntries(views, (source) => tableEntry(source, actions)));
    if (without.length > 0) list.append(element("h3", "", "Topics without a table"), ...firstEntries(without, topicEntry));
  };
  filter.oninput = show;
  show();
}

/**
 * Shows the columns and examples of the first table in a query, or else of the first of all.
 * @param {string} query
 * @param {Actions} actions
 */
export async function suggest(query, actions) {
  const box = find("#examples", HTMLElement);
  const words = new Set(query.toLowerCase().match(/\w+/g));
  const source = tables.find(({ table }) => words.has(table)) ?? tables.find(({ view }) => !view) ?? tables.at(0);
  if (!source) {
    const link = element("a", "", "Open a topic");
    link.setAttribute("href", urlOf("/topics"));
    return box.replaceChildren(element("p", "", "There is no table that you may read yet. ", link, " and choose Create table."));
  }

  document.querySelector(`#sources [data-table="${CSS.escape(source.table)}"]`)?.setAttribute("open", "");
  const examples = await examplesOf(source);
  box.replaceChildren(
    ...examples.map((e) => button("saved", () => actions.run(e), visible(e.title), element("code", "", visible(e.query)))),
  );
}
