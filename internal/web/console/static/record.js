// Renders one record as a row that expands.
import { explain, read } from "./api.js";
import { bytesOf, hex, hexDump, isMostlyText, keyNumber, textOf } from "./bytes.js";
import { count, element, visible } from "./dom.js";
import { copyButton, recordActions } from "./record_actions.js";

/** @import {Decoded, FieldValue, Message} from "./api.js" */
/** @typedef {(m: Message) => [text: string | null, encoding?: string]} Field */

const maxColouredLength = 100_000;
const maxIndent = 20;
const maxShownKiB = 256;
const maxHeaders = 100;

/**
 * Shows the letters that a JSON encoder has written as escapes, such as \u00fc.
 * @param {string} text
 */
function withLetters(text) {
  if (!/^\s*[[{"]/.test(text)) return text;
  return text.replace(/\\u([\da-fA-F]{4})|\\./g, (match, code = "0") => {
    const character = String.fromCharCode(Number.parseInt(code, 16));
    return /\p{L}/u.test(character) ? character : match;
  });
}

/**
 * Indents JSON token by token, since parsing would round large numbers. Other text is returned as it is.
 * @param {string} text
 */
function formatted(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  const tokens = text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[\w.+-]+|\S/g) ?? [];
  let depth = 0;
  const newline = (step = 0) => {
    depth += step;
    return `\n${"  ".repeat(Math.min(depth, maxIndent))}`;
  };
  const parts = tokens.map((token, i) => {
    if (token === "{" || token === "[") return token + newline(1);
    if (token === "}" || token === "]") return newline(-1) + token;
    if (token === ",") return token + newline();
    if (token === ":") return ": ";
    if (text.length > maxColouredLength) return token;
    if (tokens[i + 1] === ":") return element("span", "json-name", token);
    return element("span", token.startsWith('"') ? "json-string" : "json-literal", token);
  });
  if (text.length > maxColouredLength) return parts.join("");
  const fragment = new DocumentFragment();
  for (const part of parts) fragment.append(part);
  return fragment;
}

/**
 * @param {string} tag
 * @param {string | null} text
 */
const absent = (tag, text) => element(tag, "absent", text === null ? "null" : "empty");

/**
 * Shows a field of a record. If the record is cut, copying loads the rest.
 * @param {string} title
 * @param {Message} m
 * @param {Field} field
 */
function block(title, m, field) {
  const [heading, [text, encoding]] = [element("h3", "", visible(title)), field(m)];
  if (!text) return element("div", "block", heading, absent("pre", text));
  const bytes = bytesOf(text, encoding);
  let asHex = !isMostlyText(bytes);
  /** @param {Message} whole */
  const copied = (whole) => {
    const [text, encoding] = field(whole);
    return (asHex ? hex : textOf)(bytesOf(text ?? "", encoding));
  };
  const [toggle, content] = [element("button", "link"), element("pre", "")];
  const copy = m.truncated ? copyButton("Copy", m, copied) : element("button", "link", "Copy");
  const show = () => {
    content.replaceChildren(asHex ? hexDump(bytes) : formatted(visible(withLetters(textOf(bytes)))));
    content.className = asHex && bytes.length > 16 ? "hex" : "";
    if (!m.truncated) copy.dataset.copy = copied(m);
    toggle.textContent = asHex ? "Show text" : "Show hex";
  };
  toggle.onclick = () => {
    asHex = !asHex;
    show();
  };
  show();
  return element("div", "block", heading, toggle, copy, content);
}

/**
 * Shows the key or the value, preceded by its decoded form if it has one.
 * @param {string} title
 * @param {Message} m
 * @param {"key" | "value"} part
 */
function blocks(title, m, part) {
  const [decoded, number] = [m[`${part}_decoded`], part === "key" && keyNumber(m)];
  const stored = block(decoded || number ? `${title} as stored` : title, m, (r) => [r[part], r[`${part}_encoding`]]);
  if (number) return [block(`${title} as a number`, m, () => [number]), stored];
  if (!decoded) return [stored];
  if (decoded.json) return [block(`${title}, schema ${decoded.schema_id}`, m, (r) => [r[`${part}_decoded`]?.json ?? null]), stored];
  const expected = decoded.schema_id ? `schema ${decoded.schema_id}` : "the topic's subject";
  return [element("p", "block notice", `${title} does not match ${expected}: ${visible(decoded.error ?? "")}`), stored];
}

/**
 * @param {string | null} text
 * @param {string} [encoding]
 * @param {string} [readable] shown instead
 */
function preview(text, encoding, readable) {
  if (readable) return element("span", "", visible(readable.slice(0, 240)));
  if (!text) return absent("span", text);
  const start = bytesOf(text.slice(0, 240), encoding);
  return element("span", "", isMostlyText(start) ? visible(withLetters(textOf(start))) : hex(start));
}

/**
 * Shows a field whole, unlike a preview.
 * @param {FieldValue} field
 */
function fieldCell({ name, value, value_encoding: encoding, truncated }) {
  const cell = value ? element("span", "", encoding ? hex(bytesOf(value, encoding)) : visible(value)) : absent("span", value);
  if (truncated) cell.append(element("span", "absent", "… (cut)"));
  cell.classList.add("field");
  cell.dataset.name = visible(name);
  return cell;
}

/** @param {Message} message */
async function details(message) {
  let m = message;
  if (m.truncated) {
    const position = { partition: `${m.partition}`, from: "offset", at: `${m.offset}` };
    await read({ ...position, limit: "1", uncommitted: "true", truncate: `${maxShownKiB * 1024}` }, ({ record }) => {
      if (record?.offset === m.offset) m = record;
    });
    if (m === message) throw new Error("The record has been deleted.");
  }
  const shown = m.headers.slice(0, maxHeaders);
  const headers = shown.map((h, i) => block(`Header ${h.key}`, m, (r) => [r.headers[i].value, r.headers[i].value_encoding]));
  const cut = m.truncated || m.headers.length > maxHeaders;
  const notice = cut ? `Only the first ${maxShownKiB} KiB and ${maxHeaders} headers are shown. A copy has everything.` : "";
  return [
    element("div", "", element("p", "block notice", notice), ...blocks("Value", m, "value")),
    element("div", "", ...blocks("Key", m, "key"), ...headers),
    recordActions(m),
  ];
}

/** @type {WeakMap<Element, Message>} */
export const messageOf = new WeakMap();

/**
 * Renders a row again, after the choice of how to show keys has changed.
 * @param {Element} row
 */
export function redraw(row) {
  const m = messageOf.get(row);
  if (m) row.replaceWith(Object.assign(recordRow(m), { open: row.hasAttribute("open") }));
}

/** @param {Message} m */
export function recordRow(m) {
  const time = new Date(Number(m.timestamp)).toJSON()?.replace("T", " ").slice(0, -1) ?? `${m.timestamp}`;
  const summary = element("summary", "record", element("span", "muted", time));
  summary.append(element("span", "n", `${m.partition}`), element("span", "n", `${m.offset}`));
  summary.append(preview(m.key, m.key_encoding, keyNumber(m) ?? m.key_decoded?.json));
  summary.append(...(m.fields ?? []).map(fieldCell));
  summary.append(preview(m.value, m.value_encoding, m.value_decoded?.json));
  summary.append(element("span", "n muted", count(m.size)));
  const row = element("details", "", summary, element("p", "block muted", "Loading…"));
  row.ontoggle = async () => {
    if (!row.hasAttribute("open")) return;
    const contents = await details(m).catch((error) => [element("p", "block error", explain(error))]);
    row.lastChild?.replaceWith(element("div", "contents", ...contents));
  };
  messageOf.set(row, m);
  return row;
}
