// Decides what the chart of a result shows.
import { count, visible } from "./dom.js";
import { isNumber, isTime, textOf } from "./sql_grid.js";

/** @import {Column, Result} from "./sql_grid.js" */
/**
 * @typedef {"time" | "number" | "category"} Scale
 * @typedef {{y: number, text: string}} Point y is NaN for a null
 * @typedef {{x: number, label: string, points: (Point | undefined)[]}} Slot a place on the x axis, with a point for each series
 * @typedef {{title: string, scale: Scale, series: string[], slots: Slot[], notes: string[]}} Plot
 */

const maxSeries = 8;
const maxCategories = 100;

/**
 * The x axis is the first time, or else the first column, unless that is the only number. The other numbers are drawn, and the
 * remaining columns split them into series. x is -1 for the number of the row.
 * @param {Column[]} columns
 */
function rolesOf(columns) {
  const all = [...columns.keys()];
  const numbers = all.filter((i) => isNumber(columns[i]));
  const others = all.filter((i) => !isNumber(columns[i]));
  const x = all.find((i) => isTime(columns[i])) ?? (numbers.length > 1 ? 0 : others.at(0)) ?? -1;
  return { x, values: numbers.filter((i) => i !== x), splits: others.filter((i) => i !== x && !isTime(columns[i])) };
}

/**
 * Returns NaN for a value that has no place on an axis. A time without a zone counts as UTC.
 * @param {unknown} value
 * @param {Scale} scale
 */
function numberOf(value, scale) {
  const n = scale === "time" ? Date.parse(String(value).replace(/(T[\d:.]+)$/, "$1Z")) : Number(value ?? Number.NaN);
  return Number.isFinite(n) ? n : Number.NaN;
}

/** @type {(column: Column | undefined, kind: string) => Scale} */
function scaleOf(column, kind) {
  if (column && isTime(column)) return "time";
  return kind === "line" && (!column || isNumber(column)) ? "number" : "category";
}

/**
 * @param {Result} result
 * @param {string} kind line or bar
 * @returns {Plot}
 */
export function plotOf({ columns, rows }, kind) {
  const { x, values, splits } = rolesOf(columns);
  const scale = scaleOf(columns[x], kind);
  /** @type {(row: unknown[], i: number) => string} */
  const text = (row, i) => visible(textOf(row[i], columns[i]).slice(0, 200));

  // Columns that differ in almost every row, such as an id, describe the rows instead of grouping them.
  const groupOfRow = rows.map((row) => splits.map((i) => text(row, i)).join(", "));
  const distinct = [...new Set(groupOfRow)];
  const repeatsX = new Set(rows.map((row) => JSON.stringify(row[x]))).size < rows.length;
  const isSplit = splits.length > 0 && (distinct.length <= rows.length / 2 || (repeatsX && distinct.length <= maxSeries));
  const groups = isSplit ? distinct : [""];

  // Sorted groups keep their colours when a refresh changes the order of the rows.
  const drawnValues = values.slice(0, maxSeries);
  const drawnGroups = groups.slice(0, Math.floor(maxSeries / drawnValues.length)).sort();
  const series = drawnGroups.flatMap((group) =>
    drawnValues.map((i) => (isSplit && values.length === 1 ? group || "empty" : `${group} ${visible(columns[i].name)}`.trim())),
  );

  /** @type {Map<string, Slot>} */
  const slots = new Map();
  let skipped = 0;
  for (const [n, row] of rows.entries()) {
    const first = drawnGroups.indexOf(isSplit ? groupOfRow[n] : "") * drawnValues.length;
    if (first < 0) continue;

    const value = x < 0 ? n + 1 : row[x];
    const place = scale === "category" ? slots.size : numberOf(value, scale);
    const label = x < 0 ? `${value}` : text(row, x);
    const shared = JSON.stringify(value);
    const key = slots.get(shared)?.points[first] ? `row ${n}` : shared; // A row never replaces another's points.
    const slot = slots.get(key) ?? { x: place, label, points: [] };
    if (Number.isNaN(slot.x) || (scale === "category" && slot.x >= maxCategories)) {
      skipped++;
      continue;
    }
    for (const [k, i] of drawnValues.entries()) slot.points[first + k] = { y: numberOf(row[i], "number"), text: text(row, i) };
    slots.set(key, slot);
  }

  const xName = visible(columns[x]?.name ?? "row");
  const allSeries = groups.length * values.length;
  const notes = [];
  if (values.length === 0) notes.push("A chart needs a column of numbers, such as count(*).");
  else if (rows.length === 0) notes.push("There are no rows to draw.");
  else if (skipped && scale === "category") notes.push(`Only the first ${maxCategories} values of ${xName} are drawn.`);
  else if (skipped) notes.push(`Rows whose ${xName} is null or infinite are not drawn: ${count(skipped)}.`);
  if (series.length < allSeries) notes.push(`Only ${series.length} of ${count(allSeries)} series are drawn.`);

  const title = `${drawnValues.map((i) => visible(columns[i].name)).join(", ")} by ${xName}`;
  return { title, scale, series, slots: [...slots.values()].sort((a, b) => a.x - b.x), notes };
}
