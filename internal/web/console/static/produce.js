// The forms that write and delete a topic's records.
import { call, goTo, pagePath, parse, urlOf } from "./api.js";
import { element, find, optionalNumber, pairs } from "./dom.js";

/** @typedef {{topic: string, partition: number, offset: import("./api.js").Int64}} Position */

/**
 * Reads lines of name=value, a JSON object, or a JSON list as in exported records.
 * @param {string} text
 */
function headersOf(text) {
  if (!/^\s*[[{]/.test(text)) return pairs(text).map(([key, value]) => ({ key, value }));
  let parsed;
  try {
    parsed = JSON.parse(text, (_, value, { source = `${value}` } = {}) => (["number", "boolean"].includes(typeof value) ? source : value));
  } catch (error) {
    throw new Error(`The headers are not valid JSON: ${error instanceof Error ? error.message : error}`);
  }
  const headers = Array.isArray(parsed) ? parsed : Object.entries(parsed).map(([key, value]) => ({ key, value }));
  for (const header of headers) {
    if (typeof header?.key !== "string") throw new Error('Write the headers as {"name": "text"} or [{"key": "name", "value": "text"}].');
    if (header.value instanceof Object) throw new Error(`Put the value of header "${header.key}" in quotes: a header holds text.`);
  }
  return headers;
}

/** @param {Position} position */
const linkTo = ({ topic, partition, offset }) => `/topics/${topic}/messages?record=${partition}/${offset}`;

/**
 * Stays on the page, because the next one would not have the warning.
 * @param {Position & {warning: string}} record
 */
function showWarning(record) {
  const link = element("a", "", `partition ${record.partition}, offset ${record.offset}`);
  link.setAttribute("href", urlOf(linkTo(record)));
  const notice = element("p", "notice", "Produced the record to ", link, `, but ${record.warning}.`);
  notice.setAttribute("role", "status");
  const dialog = find("#produce", HTMLDialogElement);
  dialog.close();
  dialog.before(notice);
}

/** @type {Record<string, (path: string, fields: Record<string, string>) => Promise<void>>} */
export const recordForms = {
  async produce(path, { key, value, encoding, partition, headers, show, subject, message, keySubject }) {
    if (encoding === "schema" && !subject.trim()) throw new Error("Name the value's subject.");
    const response = await call("POST", path, {
      key: key || null,
      key_subject: keySubject,
      ...(encoding !== "null" && { value }),
      ...(encoding === "schema" ? { value_subject: subject, message } : { value_encoding: encoding === "null" ? "" : encoding }),
      partition: optionalNumber(partition),
      headers: headersOf(headers),
    });
    const record = parse(await response.text());
    if (record.warning) return showWarning(record);
    if (!show) return location.reload();
    goTo(linkTo(record));
  },
  async produceAgain(path, { record, topic, partition }) {
    const response = await call("POST", `${path}/${record}/produce`, { topic, partition: optionalNumber(partition) });
    /** @type {Position & {warning?: string}} */
    const copy = parse(await response.text());
    const link = element("a", "", `${copy.topic}, partition ${copy.partition}, offset ${copy.offset}`);
    link.setAttribute("href", urlOf(linkTo(copy)));
    find("#again", HTMLDialogElement).close();
    const notice = find("#produced", HTMLElement);
    notice.replaceChildren("Produced the record to ", link, copy.warning ? `, but ${copy.warning}.` : ".");
    notice.classList.toggle("hint", !copy.warning);
    notice.scrollIntoView({ block: "nearest" });
  },
  async emptyTopic(path, { topic }) {
    if (path !== `/topics/${topic.trim()}/messages`) throw new Error("The name does not match.");
    await call("DELETE", path);
    goTo(pagePath); // The query may name a record that is gone.
  },
};
