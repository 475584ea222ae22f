// Sorts rows as DuckDB's ORDER BY does, without rounding any value. Nulls come last in both directions.
import { fieldsOf, isExactNumber, itemTypeOf } from "./sql_types.js";

/** @import {Result} from "./sql_grid.js" */
/**
 * @typedef {{column: number, descending: boolean}} Order
 * @typedef {null | number | bigint | string | unknown[]} Key an array holds keys, which are compared in turn
 */

/** The most digits that a DECIMAL has after its point. */
const maxScale = 38;
const microsPerDay = 86_400_000_000n;
/**
 * Intervals are compared by their length, with 30 days for a month.
 * @type {Record<string, bigint>}
 */
const daysIn = { year: 360n, month: 30n, day: 1n };

/** @type {(digits: string, scale: number) => bigint} */
function scaled(digits, scale) {
  const [whole, fraction = ""] = digits.split(".");
  return BigInt(whole + fraction.padEnd(scale, "0"));
}

/**
 * NaN is the greatest number.
 * @type {(value: unknown) => Key}
 */
const floatKey = (value) => (Number.isNaN(Number(value)) ? [1] : [0, Number(value)]);

/** @type {(text: string) => Key} */
function timestampKey(text) {
  const [, year, rest] = text.match(/^([+-]?\d+)(-.*)/) ?? [];
  if (!year) return [text.startsWith("-") ? -Infinity : Infinity];

  // The rest has fixed places, except for the digits of the fraction.
  const digits = rest.replace(/\D/g, "").padEnd(19, "0");
  return [text.includes("BC") ? 1 - Number(year) : Number(year), digits];
}

/**
 * Returns the microseconds of an interval or of a time of day, which may have an offset from UTC.
 * @type {(text: string) => Key}
 */
function durationKey(text) {
  let micros = 0n;
  for (const [, amount, unit] of text.matchAll(/(-?\d+) (year|month|day)/g)) {
    micros += BigInt(amount) * daysIn[unit] * microsPerDay;
  }

  for (const [, sign, hours, minutes = "0", seconds = "0"] of text.matchAll(/([+-]?)(\d+)(?::(\d+)(?::([\d.]+))?|$)/g)) {
    const amount = (BigInt(hours) * 60n + BigInt(minutes)) * 60_000_000n + scaled(seconds, 9) / 1000n;
    const isOffset = sign !== "" && /^\d+:/.test(text);
    micros += (sign === "-") === isOffset ? amount : -amount;
  }
  return [micros, text];
}

/**
 * Returns UTF-8 with a character for each byte. JavaScript's own order would put emoji before some other characters.
 * @param {string} text
 */
const bytesOf = (text) => text.replace(/\P{ASCII}/gu, (c) => String.fromCharCode(...new TextEncoder().encode(c)));

/**
 * Returns the function that makes the keys of a type's values.
 * @type {(type: string) => (value: unknown) => Key}
 */
function keyMaker(type) {
  const ofValue = valueKeyMaker(type);
  return (value) => (value === null || value === undefined ? null : ofValue(value));
}

/** @type {(type: string) => (value: unknown) => Key} */
function valueKeyMaker(type) {
  const itemType = itemTypeOf(type);
  if (itemType) {
    const ofItem = keyMaker(itemType);
    return (value) => [value].flat().map(ofItem);
  }
  const fields = fieldsOf(type);
  if (fields.length > 0) {
    const makers = fields.map((field) => keyMaker(field.type));
    return (value) => fields.map(({ name }, i) => makers[i](Object(value)[Array.isArray(value) ? i : name]));
  }

  if (isExactNumber(type)) return (value) => scaled(String(value), maxScale);
  if (/^(FLOAT|DOUBLE)$/.test(type)) return floatKey;
  if (/^(DATE|TIMESTAMP)/.test(type)) return (value) => timestampKey(String(value));
  if (/^(TIME|INTERVAL)/.test(type)) return (value) => durationKey(String(value));
  if (type.startsWith("ENUM(")) return (value) => [type.indexOf(`'${String(value).replaceAll("'", "''")}'`), bytesOf(String(value))];
  if (type === "BLOB") return (value) => (typeof value === "string" ? bytesOf(value) : atob(Object(value).base64));
  return (value) => bytesOf(typeof value === "string" ? value : JSON.stringify(value));
}

/** @type {(a: Key, b: Key) => number} */
function compare(a, b) {
  if (a === null || b === null) return Number(a === null) - Number(b === null);
  if (!Array.isArray(a) || !Array.isArray(b)) return Number(a > b) - Number(a < b);

  for (let i = 0; i < Math.min(a.length, b.length); i++) {
    const order = compare(/** @type {Key} */ (a[i]), /** @type {Key} */ (b[i]));
    if (order) return order;
  }
  return a.length - b.length;
}

/**
 * Rows with equal values keep their order.
 * @param {Result} result
 * @param {Order} order
 */
export function sortedRows({ columns, rows }, { column, descending }) {
  const keyOf = keyMaker(columns[column].type);
  const keyed = rows.map((row) => ({ row, key: keyOf(row[column]) }));
  keyed.sort((a, b) => {
    const isReversed = descending && a.key !== null && b.key !== null;
    return isReversed ? compare(b.key, a.key) : compare(a.key, b.key);
  });
  return keyed.map(({ row }) => row);
}
