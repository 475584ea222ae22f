// Renders one record as a row that expands.
import { explain, read } from "./api.js";
import { count, element } from "./dom.js";

/** @import {Message} from "./api.js" */

const maxColouredLength = 100_000;
const maxIndent = 20;

/**
 * @param {string} text
 * @param {string} [encoding]
 */
const bytesOf = (text, encoding) => (encoding ? Uint8Array.from(atob(text), (c) => c.charCodeAt(0)) : new TextEncoder().encode(text));

/** @param {Uint8Array} bytes */
const hex = (bytes) => Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join(" ");

/**
 * @param {string} text
 * @param {string} [encoding]
 */
const isBinary = (text, encoding) => Boolean(encoding) || /[^\P{Cc}\t\r\n]/u.test(text);

/** @param {Uint8Array} bytes */
function hexDump(bytes) {
  let dump = "";
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const printable = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    dump += `${at.toString(16).padStart(8, "0")}  ${hex(row).padEnd(47)}  ${printable}\n`;
  }
  return dump;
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
 * @param {string} title
 * @param {string | null} text
 * @param {string} [encoding]
 */
function block(title, text, encoding) {
  const heading = element("h3", "", title);
  if (!text) return element("div", "block", heading, element("pre", "muted", text === null ? "null" : "empty"));
  const [toggle, copy, content] = [element("button", "link"), element("button", "link", "Copy"), element("pre", "")];
  const bytes = bytesOf(text, encoding);
  const show = (asHex = false) => {
    content.replaceChildren(asHex ? hexDump(bytes) : formatted(new TextDecoder().decode(bytes)));
    toggle.textContent = asHex ? "Show text" : "Show hex";
    toggle.onclick = () => show(!asHex);
  };
  show(isBinary(text, encoding));
  copy.dataset.copy = "";
  return element("div", "block", heading, toggle, copy, content);
}

/**
 * @param {string | null} text
 * @param {string} [encoding]
 */
function preview(text, encoding) {
  if (text === null) return element("span", "muted", "null");
  const start = text.slice(0, 240);
  return element("span", "", isBinary(start, encoding) ? hex(bytesOf(start, encoding)) : start);
}

/** @param {Message} message */
async function details(message) {
  let m = message;
  if (m.truncated) {
    await read({ partition: `${m.partition}`, from: "offset", at: `${m.offset}`, limit: "1" }, ({ record }) => {
      if (record?.offset === m.offset) m = record;
    });
    if (m.truncated) throw new Error("The record has been deleted.");
  }
  const headers = m.headers.map((h) => block(`Header ${h.key}`, h.value, h.value_encoding));
  return [block("Value", m.value, m.value_encoding), block("Key", m.key, m.key_encoding), ...headers];
}

/** @param {Message} m */
export function recordRow(m) {
  const time = new Date(m.timestamp).toJSON()?.replace("T", " ").slice(0, -1) ?? `${m.timestamp}`;
  const summary = element("summary", "record", element("span", "muted", time));
  summary.append(element("span", "n", `${m.partition}`), element("span", "n", `${m.offset}`));
  summary.append(preview(m.key, m.key_encoding), preview(m.value, m.value_encoding), element("span", "n muted", count(m.size)));
  const row = element("details", "", summary, element("p", "block muted", "Loading…"));
  row.ontoggle = async () => {
    if (!row.hasAttribute("open")) return;
    const blocks = await details(m).catch((error) => [element("p", "block error", explain(error))]);
    row.lastChild?.replaceWith(element("div", "", ...blocks));
  };
  return row;
}
