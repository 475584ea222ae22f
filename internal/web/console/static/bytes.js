// Keys and values as bytes, text and numbers.

/** The share of characters that may be unprintable in a value that is shown as text. */
const maxUnprintable = 0.2;

/**
 * @param {string} text
 * @param {string} [encoding]
 */
export const bytesOf = (text, encoding) =>
  encoding ? Uint8Array.from(atob(text), (c) => c.charCodeAt(0)) : new TextEncoder().encode(text);

/**
 * Bytes that are not UTF-8 become U+FFFD.
 * @param {Uint8Array} bytes
 */
export const textOf = (bytes) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes);

/** @param {Uint8Array} bytes */
export const hex = (bytes) => Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join(" ");

/** @param {Uint8Array} bytes */
export function isMostlyText(bytes) {
  const text = textOf(bytes);
  return (text.match(/[^\P{Cc}\t\r\n]|\ufffd/gu)?.length ?? 0) <= text.length * maxUnprintable;
}

/** @param {Uint8Array} bytes */
export function hexDump(bytes) {
  if (bytes.length <= 16) return hex(bytes);
  let dump = "";
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const printable = String.fromCharCode(...row).replace(/[^ -~]/g, ".");
    dump += `${at.toString(16).padStart(8, "0")}  ${hex(row).padEnd(47)}  ${printable}\n`;
  }
  return dump;
}

/**
 * Reads a key of 4 or 8 bytes as Kafka's IntegerDeserializer or LongDeserializer does, if the page asks for that.
 * @param {import("./api.js").Message} m
 */
export function keyNumber(m) {
  if (!m.key || m.key_decoded?.json || !document.querySelector("#numbers:checked")) return undefined;
  const view = new DataView(bytesOf(m.key, m.key_encoding).buffer);
  if (view.byteLength === 4) return `${view.getInt32(0)}`;
  return view.byteLength === 8 ? `${view.getBigInt64(0)}` : undefined;
}
