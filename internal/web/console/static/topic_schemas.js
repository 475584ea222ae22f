// The defaults that a topic's subjects give to its dialogs.
import { call, explain } from "./api.js";
import { find, openDialog } from "./dom.js";

/** @typedef {{subject: string, version: number, type: string, template: string}} PartSchema */
/** @typedef {{key?: PartSchema, value?: PartSchema}} TopicSchemas */

/**
 * @param {string} topic
 * @returns {Promise<TopicSchemas>}
 */
const schemasOf = async (topic) => (await call("GET", `/topics/${topic}/schemas`, undefined, AbortSignal.timeout(10_000))).json();

/** @param {string} topic */
export async function openProduce(topic) {
  const unencoded = find("#unencoded", HTMLElement);
  try {
    const { key, value } = await schemasOf(topic);
    unencoded.textContent = value ? `Consumers expect the schema of ${value.subject}. This format does not encode the value with it.` : "";
    const keyLine = key?.template.replace(/\n */g, "");
    const subjects = { keySubject: key?.subject, subject: value?.subject };
    openDialog("produce", { ...subjects, key: keyLine, value: value?.template, encoding: value && "schema" });
    const text = find("#produce [name=value]", HTMLTextAreaElement);
    text.setSelectionRange(0, 0);
    text.scrollTop = 0;
  } catch (error) {
    unencoded.textContent = `The topic may have a schema, but the registry cannot be read: ${explain(error)}`;
    openDialog("produce", {});
  }
}

/** @param {string} topic */
export async function openTable(topic) {
  const found = await schemasOf(topic).catch(() => undefined); // it only selects the default
  openDialog("table", { table: found?.value && "schema" });
}
