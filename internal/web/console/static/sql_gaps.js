// Finds the places of an x axis for which a result has no rows, so that a chart does not draw across them.

const minute = 60_000;
const hour = 60 * minute;
const day = 24 * hour;
const month = 30.44 * day;

/** Months and days with a change of the clocks differ in length, but by less than this factor. */
const tolerance = 1.5;
/** Among irregular values, a distance is a gap if it is this many times the usual one. */
const outlier = 10;
/** A distance of several units, such as six hours, must occur so often to be the step. Otherwise rows are missing. */
const minStrides = 3;

/**
 * @param {number[]} places in ascending order
 */
const distancesOf = (places) => places.flatMap((place, i) => (place > places[i - 1] ? place - places[i - 1] : []));

/**
 * Returns the shortest distance, how many of the distances have that length, and whether all are multiples of it.
 * @param {number[]} places in ascending order
 */
function spacingOf(places) {
  const distances = distancesOf(places);
  const step = Math.min(...distances);
  const share = distances.filter((distance) => distance < tolerance * step).length / distances.length;
  return { step, share, isGrid: distances.every((distance) => distance % step === 0) };
}

/**
 * Returns the step of values that have no unit, or undefined if they are irregular.
 * @param {number[]} places in ascending order
 */
function usualStepOf(places) {
  const { step, share } = spacingOf(places);
  return share >= 0.5 ? step : undefined;
}

/**
 * Returns the step of values that are whole units apart: one unit, or the several that make up a bucket.
 * @type {(places: number[], unit: number) => number}
 */
function strideOf(places, unit) {
  const counts = distancesOf(places).map((distance) => Math.round(distance / unit));
  const [commonest = []] = [...Map.groupBy(counts, (count) => count).values()].sort((a, b) => b.length - a.length);
  const [stride] = commonest;

  // A change of the clocks gives a few buckets another length.
  const multiples = counts.filter((count) => count % stride === 0);
  const isBucket = commonest.length >= minStrides && multiples.length >= 0.9 * counts.length;
  return isBucket ? stride * unit : unit;
}

/**
 * Reports whether offsets are the same but for a change of the clocks.
 * @param {number[]} offsets
 */
const areAlike = (offsets) => new Set(offsets).size <= 2 && Math.max(...offsets) - Math.min(...offsets) <= hour;

/** @type {(times: number[], length: number) => boolean} */
function areDaysApart(times, length) {
  const offsets = times.map((time) => time - times[0] - length * Math.round((time - times[0]) / length));
  return areAlike(offsets) && distancesOf(times).every((distance) => distance > length / 2);
}

/**
 * Reports whether times have the same place in periods of some months. Near a period's boundary, that place counts from the
 * boundary, since it may be the start in another time zone, or the last day.
 * @type {(times: number[], months: number) => boolean}
 */
function areMonthsApart(times, months) {
  const margin = 2 * day;
  const offsets = times.map((time) => {
    const date = new Date(time + margin);
    const first = date.getUTCMonth() - (date.getUTCMonth() % months);
    return time - new Date(0).setUTCFullYear(date.getUTCFullYear(), first);
  });
  return areAlike(offsets) && distancesOf(times).every((distance) => distance > month / 2);
}

/** @type {(name: string, length: number) => {name: string, length: number, fits: (times: number[]) => boolean}} */
const clockUnit = (name, length) => ({ name, length, fits: (times) => distancesOf(times).every((distance) => distance % length === 0) });

/**
 * The units by which queries group times, from the longest.
 * @type {ReturnType<typeof clockUnit>[]}
 */
const units = [
  { name: "year", length: 12 * month, fits: (times) => areMonthsApart(times, 12) },
  { name: "quarter", length: 3 * month, fits: (times) => areMonthsApart(times, 3) },
  { name: "month", length: month, fits: (times) => areMonthsApart(times, 1) },
  { name: "week", length: 7 * day, fits: (times) => areDaysApart(times, 7 * day) },
  { name: "day", length: day, fits: (times) => areDaysApart(times, day) },
  clockUnit("hour", hour),
  ...[30, 15, 10, 5, 1].map((minutes) => clockUnit("minute", minutes * minute)),
];

/**
 * Returns the index of the unit that a column's name has as a word, or -1.
 * @param {string} column
 */
function unitNamedIn(column) {
  const words = column.toLowerCase().split(/[^a-z]+/);
  return units.findIndex(({ name }) => words.includes(name));
}

/** @param {string} column */
export const namesAUnit = (column) => unitNamedIn(column) >= 0;

/**
 * Returns the step of times that look like those of a GROUP BY, or undefined if they are irregular. It is the longest unit
 * that fits. January and April could be quarters, so no unit counts that is longer than one in the column's name.
 * @param {number[]} times in ascending order
 * @param {string} column
 */
export function timeStepOf(times, column) {
  const unit = units.slice(Math.max(0, unitNamedIn(column))).find(({ fits }) => fits(times));
  if (!unit) return usualStepOf(times);

  // Nobody groups by two months, so every other month is a series with gaps.
  return unit.name === "month" ? unit.length : strideOf(times, unit.length);
}

/**
 * Does the same for numbers. Whole ones count in steps if they could be a part of a time, such as its hour or year.
 * @param {number[]} numbers in ascending order
 * @param {string} column
 */
export function numberStepOf(numbers, column) {
  const couldBeOfATime = numbers.every((n) => (n >= 0 && n < 60) || (n >= 1900 && n < 2200));
  const areSteps = numbers.every(Number.isInteger) && (couldBeOfATime || namesAUnit(column));
  return areSteps ? strideOf(numbers, 1) : usualStepOf(numbers);
}

/**
 * Reports whether numbers count upwards in equal steps with some left out, as the hours of a day may.
 * @param {number[]} numbers in the order of the rows
 */
export function countsWithGaps(numbers) {
  const ascends = numbers.every((n, i) => Number.isSafeInteger(n) && (i === 0 || n >= numbers[i - 1]));
  const { share, isGrid } = spacingOf(numbers);
  return ascends && isGrid && share >= 2 / 3 && share < 1;
}

/**
 * Returns the longest distance that a line may bridge.
 * @param {number[]} places of one series, in ascending order
 * @param {number | undefined} step undefined for irregular places
 */
export function reachOf(places, step) {
  if (step) return tolerance * step;
  const distances = distancesOf(places).sort((a, b) => a - b);
  return outlier * distances[Math.floor((distances.length - 1) / 2)];
}
