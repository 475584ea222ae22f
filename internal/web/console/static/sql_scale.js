// Decides where the values of a chart's x axis go.
import { countsWithGaps, namesAUnit, numberStepOf, timeStepOf } from "./sql_gaps.js";
import { isNumber, isTime } from "./sql_grid.js";
import { periodsOf } from "./sql_periods.js";

/** @import {Result} from "./sql_grid.js" */
/** @import {Roles} from "./sql_roles.js" */
/**
 * @typedef {"time" | "number" | "period" | "category"} Scale periods are placed like numbers, and labelled like categories
 * @typedef {object} Axis
 * @property {Scale} scale
 * @property {(value: unknown) => number} placeOf gives NaN for a value that has no place; categories take the next free one
 * @property {(a: unknown, b: unknown) => number} [order] of the categories, unless it is that of the rows
 * @property {(places: number[]) => number | undefined} stepOf gives undefined for irregular places
 * @typedef {{value: unknown, group: string}} Entry a row's x, and the series that the row belongs to
 */

const { compare } = new Intl.Collator("en", { numeric: true });

/**
 * Returns NaN for null and for what is infinite.
 * @param {unknown} value
 */
export function numberOf(value) {
  const n = Number(value ?? Number.NaN);
  return Number.isFinite(n) ? n : Number.NaN;
}

/**
 * A time without a zone counts as UTC.
 * @param {unknown} value
 */
const timeOf = (value) => Date.parse(String(value).replace(/(T[\d:.]+)$/, "$1Z"));

/** @type {(numbers: number[]) => boolean} */
const ascend = (numbers) => numbers.every((n, i) => i === 0 || n >= numbers[i - 1]);

/**
 * Categories have the order of the rows. If each line has its own in ascending order, all are sorted, since a value that the
 * first series lacks would otherwise come last.
 * @type {(entries: Entry[], kind: string) => Axis}
 */
function categoryAxis(entries, kind) {
  /** @type {(a: unknown, b: unknown) => number} */
  const byValue = (a, b) => compare(String(a), String(b));
  const lines = [...Map.groupBy(entries, ({ group }) => group).values()];
  const areAscending = lines.every((line) => line.every(({ value }, i) => i === 0 || byValue(line[i - 1].value, value) <= 0));
  const isSorted = kind === "line" && areAscending && lines.some((line) => line.length > 1);
  return { scale: "category", placeOf: () => Number.NaN, stepOf: () => 1, order: isSorted ? byValue : undefined };
}

/**
 * Returns the place at which an axis of repeating names begins. That is the first row's if the query has ordered the rows
 * across the end of the cycle, as from July to June.
 * @type {(entries: {place: number, group: string}[], query: string) => number}
 */
function startOf(entries, query) {
  const turn = entries.findIndex(({ place }, i) => place < entries[i - 1]?.place);
  if (turn < 0 || !/\border\s+by\b/i.test(query)) return 0;

  const before = entries.slice(0, turn);
  const after = entries.slice(turn);
  const isOneCycle = ascend(after.map(({ place }) => place)) && after[after.length - 1].place < before[0].place;
  const groups = new Set(before.map(({ group }) => group));
  return isOneCycle && after.some(({ group }) => groups.has(group)) ? before[0].place : 0;
}

/**
 * Returns the axis of values that name times or periods, or undefined if they are something else.
 * @type {(entries: Entry[], column: string, query: string) => Axis | undefined}
 */
function periodAxis(entries, column, query) {
  const named = entries.filter(({ value }) => value !== null);
  const periods = named.length > 0 ? periodsOf([...new Set(named.map(({ value }) => String(value)))]) : undefined;
  if (!periods) return undefined;

  const { kind, cycle = 0, places } = periods;
  /** @param {unknown} value */
  const ownPlaceOf = (value) => places.get(String(value)) ?? Number.NaN;
  const placed = named.map(({ value, group }) => ({ place: ownPlaceOf(value), group }));
  const spansCycles = cycle > 0 && new Set(placed.map(({ place, group }) => `${place} ${group}`)).size < placed.length;
  if (spansCycles) return undefined;

  const start = cycle > 0 ? startOf(placed, query) : 0;
  return {
    scale: kind === "instant" ? "time" : "period",
    placeOf: (value) => ownPlaceOf(value) + (cycle > 0 && ownPlaceOf(value) < start ? cycle : 0),
    stepOf: kind === "count" ? () => 1 : (times) => timeStepOf(times, column),
  };
}

/**
 * Reports whether the rows are in the order of a value instead of their x, as those of the busiest months are.
 * @type {(result: Result, roles: Roles, axis: Axis) => boolean}
 */
function isRanking({ rows }, { x, values }, axis) {
  /** @param {number[]} numbers */
  const areSorted = (numbers) => new Set(numbers).size > 1 && (ascend(numbers) || ascend(numbers.toReversed()));
  return !ascend(rows.map((row) => axis.placeOf(row[x]))) && values.some((i) => areSorted(rows.map((row) => numberOf(row[i]))));
}

/**
 * @param {Result} result
 * @param {Roles} roles
 * @param {string} kind line or bar
 * @returns {Axis}
 */
export function axisOf(result, roles, kind) {
  const { columns, rows, query } = result;
  const { x, splits } = roles;
  if (x < 0) return kind === "line" ? { scale: "number", placeOf: numberOf, stepOf: () => 1 } : categoryAxis([], kind);

  const column = columns[x];
  if (isTime(column)) return { scale: "time", placeOf: timeOf, stepOf: (times) => timeStepOf(times, column.name) };

  // A number such as 202607 is a month only if its column says so. A bar's "07" may be a code, and then has no neighbours.
  const entries = rows.map((row) => ({ value: row[x], group: JSON.stringify(splits.map((i) => row[i])) }));
  const areDigits = entries.every(({ value }) => value === null || /^\d+$/.test(String(value)));
  const isDateNumber = namesAUnit(column.name) && entries.every(({ value }) => value === null || numberOf(value) > 190_000);
  const mayBePeriods = isNumber(column) ? isDateNumber : kind === "line" || !areDigits || namesAUnit(column.name);
  const periods = mayBePeriods ? periodAxis(entries, column.name, query) : undefined;
  if (periods && (kind === "line" || !isRanking(result, roles, periods))) return periods;

  const isNumberLine = isNumber(column) && (kind === "line" || countsWithGaps(rows.map((row) => numberOf(row[x]))));
  if (isNumberLine) return { scale: "number", placeOf: numberOf, stepOf: (numbers) => numberStepOf(numbers, column.name) };
  return categoryAxis(entries, kind);
}
