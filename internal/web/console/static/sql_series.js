// Decides what the chart of a result shows.
import { count, visible } from "./dom.js";
import { reachOf } from "./sql_gaps.js";
import { textOf } from "./sql_grid.js";
import { axisOf, numberOf } from "./sql_scale.js";

/** @import {Result} from "./sql_grid.js" */
/** @import {Roles} from "./sql_roles.js" */
/** @import {Axis, Scale} from "./sql_scale.js" */
/**
 * @typedef {{y: number, text: string, followsGap?: boolean}} Point y is NaN for a null
 * @typedef {{x: number, label: string, points: (Point | undefined)[]}} Slot a place on the x axis, with a point for each series
 * @typedef {{title: string, scale: Scale, series: string[], slots: Slot[], notes: string[]}} Plot
 */

const maxSeries = 8;
const maxCategories = 100;

/** @type {(result: Result, row: unknown[], column: number) => string} */
const textIn = ({ columns }, row, column) => visible(textOf(row[column], columns[column]).slice(0, 200));

/**
 * Returns the items with the largest sizes, in their own order.
 * @template T
 * @param {T[]} items
 * @param {number} most
 * @param {(item: T) => number} sizeOf
 */
function largest(items, most, sizeOf) {
  const ranked = items.map((item) => ({ item, size: sizeOf(item) })).sort((a, b) => b.size - a.size);
  const kept = new Set(ranked.slice(0, most).map(({ item }) => item));
  return items.filter((item) => kept.has(item));
}

/** @type {(rows: unknown[][], columns: number[]) => number} */
const totalOf = (rows, columns) =>
  rows.reduce((sum, row) => columns.reduce((total, i) => total + (Math.abs(numberOf(row[i])) || 0), sum), 0);

/**
 * Chooses the series to draw, which are those with the largest sums. There is one for each group of rows and each value.
 * @param {Result} result
 * @param {Roles} roles
 */
function seriesOf(result, { values, splits }) {
  const { columns, rows } = result;
  /** @param {unknown[]} row */
  const groupOf = (row) => splits.map((i) => textIn(result, row, i)).join(", ");
  const drawn = largest(values, maxSeries, (i) => totalOf(rows, [i]));

  /** @type {Map<string, number>} */
  const totals = new Map();
  for (const row of rows) {
    const group = groupOf(row);
    totals.set(group, (totals.get(group) ?? 0) + totalOf([row], drawn));
  }

  // Sorted groups keep their colours when a refresh changes the order of the rows.
  const allGroups = [...totals.keys()].sort(new Intl.Collator("en", { numeric: true }).compare);
  const groups = largest(allGroups, Math.floor(maxSeries / drawn.length), (group) => totals.get(group) ?? 0);

  const isNamedByGroup = splits.length > 0 && values.length === 1;
  const names = groups.flatMap((group) =>
    drawn.map((i) => (isNamedByGroup ? group || "empty" : `${group} ${visible(columns[i].name)}`.trim())),
  );
  /** @param {unknown[]} row */
  const firstOf = (row) => groups.indexOf(groupOf(row)) * drawn.length;
  return { names, drawn, firstOf, all: allGroups.length * values.length };
}

/**
 * Puts each row at its place on the x axis. It counts the rows that have none, and those whose place their series has taken.
 * @param {Result} result
 * @param {number} x
 * @param {Axis} axis
 * @param {ReturnType<typeof seriesOf>} series
 */
function slotsOf(result, x, { scale, placeOf, order }, { drawn, firstOf }) {
  /** @type {Map<string, Slot>} */
  const slots = new Map();
  let skipped = 0;
  let repeated = 0;
  const rows = order ? result.rows.toSorted((a, b) => order(a[x], b[x])) : result.rows;
  for (const [n, row] of rows.entries()) {
    const first = firstOf(row);
    if (first < 0) continue;

    const value = x < 0 ? n + 1 : row[x];
    const place = scale === "category" ? slots.size : placeOf(value);
    const label = x < 0 ? `${value}` : textIn(result, row, x);
    const shared = JSON.stringify(value);
    const isTaken = Boolean(slots.get(shared)?.points[first]);
    const key = isTaken ? `row ${n}` : shared; // A row never replaces another's points.
    const slot = slots.get(key) ?? { x: place, label, points: [] };
    if (Number.isNaN(slot.x) || (scale === "category" && slot.x >= maxCategories)) {
      skipped++;
      continue;
    }

    for (const [k, i] of drawn.entries()) slot.points[first + k] = { y: numberOf(row[i]), text: textIn(result, row, i) };
    slots.set(key, slot);
    if (isTaken) repeated++;
  }
  return { slots: [...slots.values()].sort((a, b) => a.x - b.x), skipped, repeated };
}

/**
 * Marks the points before which their series lacks rows, and reports whether there are any.
 * @type {(slots: Slot[], series: ReturnType<typeof seriesOf>, axis: Axis) => boolean}
 */
function markGaps(slots, { names, drawn }, { scale, stepOf }) {
  /** @param {{x: number}[]} list */
  const placesOf = (list) => list.map(({ x }) => x);
  const sharedStep = stepOf(placesOf(slots));

  // If no two groups ever meet, they take turns, and one's rows do not show where another lacks some.
  const takeTurns = scale !== "category" && slots.every(({ points }) => points.filter(Boolean).length === drawn.length);

  let hasGaps = false;
  for (let i = 0; i < names.length; i++) {
    const own = slots.flatMap(({ x, points: { [i]: point } }) => (point ? { x, point } : []));
    const places = placesOf(own);
    const hasOwnRhythm = takeTurns && places.length > 2;
    const reach = reachOf(places, hasOwnRhythm ? stepOf(places) : sharedStep);
    for (const [k, { x, point }] of own.entries()) {
      point.followsGap = k > 0 && x - own[k - 1].x > reach;
      hasGaps ||= point.followsGap;
    }
  }
  return hasGaps;
}

/**
 * @param {Result} result
 * @param {Roles} roles
 * @param {string} kind line or bar
 * @returns {Plot}
 */
export function plotOf(result, roles, kind) {
  const { columns, rows, truncated } = result;
  const { x, values } = roles;
  const axis = axisOf(result, roles, kind);
  const { scale } = axis;
  const series = seriesOf(result, roles);
  const { slots, skipped, repeated } = slotsOf(result, x, axis, series);
  const hasGaps = kind === "line" && markGaps(slots, series, axis);

  const xName = visible(columns[x]?.name ?? "row");
  const notes = [...roles.notes];
  if (values.length === 0) notes.push("A chart needs a column of numbers, such as count(*), besides its x axis.");
  else if (rows.length === 0) notes.push("There are no rows to draw.");
  else if (skipped && scale === "category") notes.push(`Only the first ${maxCategories} values of ${xName} are drawn.`);
  else if (skipped) notes.push(`Rows whose ${xName} is null or infinite are not drawn: ${count(skipped)}.`);
  if (truncated) notes.push(`The chart has only the first ${count(rows.length)} rows of the result.`);
  if (series.names.length < series.all) notes.push(`Only the ${series.names.length} largest of ${count(series.all)} series are drawn.`);
  if (repeated) notes.push(`Rows with the same ${xName} are not added up: group them in the query, or choose a column for the series.`);
  if (hasGaps) notes.push("A line is interrupted where it has no rows.");

  const title = `${series.drawn.map((i) => visible(columns[i].name)).join(", ")} by ${xName}`;
  return { title, scale, series: series.names, slots, notes };
}
