// Finds the places of an x axis for which a result has no rows, so that a chart does not draw across them.

const minute = 60_000;
/** Months and days with a change of the clocks differ in length, but by less than this factor. */
const tolerance = 1.5;
/** Among irregular values, a distance is a gap if it is this many times the usual one. */
const outlier = 10;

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
 * Returns the step of values that look like those of a GROUP BY, such as hours, or undefined if they are irregular.
 * @param {number[]} places in ascending order
 * @param {boolean} isTime
 */
export function stepOf(places, isTime) {
  const { step, share, isGrid } = spacingOf(places);
  const areBuckets = isTime && isGrid && step >= minute;
  return share >= 0.5 || areBuckets ? step : undefined;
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
 * @param {number | undefined} step see stepOf
 */
export function reachOf(places, step) {
  if (step) return tolerance * step;
  const distances = distancesOf(places).sort((a, b) => a - b);
  return outlier * distances[Math.floor((distances.length - 1) / 2)];
}
