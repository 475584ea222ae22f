// Chooses round values for the axes of a chart.

/** @typedef {{at: number, label: string}} Tick */

const second = 1000;
const minute = 60 * second;
const hour = 60 * minute;
const day = 24 * hour;
const timeSteps = [
  [1, 10, 50, 100, 250, 500],
  [1, 2, 5, 10, 15, 30].map((n) => n * second),
  [1, 2, 5, 10, 15, 30].map((n) => n * minute),
  [1, 2, 3, 6, 12].map((n) => n * hour),
  [1, 2, 7, 14].map((n) => n * day),
].flat();

/** @param {number} least */
function roundStep(least) {
  const unit = 10 ** Math.floor(Math.log10(least));
  return unit * ([1, 2, 5].find((n) => n * unit >= least) ?? 10);
}

/** @type {(low: number, high: number, step: number) => number[]} */
function multiplesAround(low, high, step) {
  const first = Math.floor(low / step);
  return Array.from({ length: Math.ceil(high / step) - first + 1 }, (_, i) => (first + i) * step);
}

/**
 * Returns ticks that enclose a range, with about the wanted number of steps.
 * @type {(low: number, high: number, wanted: number, whole: boolean) => Tick[]}
 */
export function numberTicks(low, high, wanted, whole) {
  const step = Math.max(whole ? 1 : 0, roundStep(high / wanted - low / wanted || 1));
  const ordinary = step >= 1000 ? "compact" : "standard";
  const notation = step >= 1e15 || step < 1e-6 ? "scientific" : ordinary;
  const { format } = new Intl.NumberFormat("en-US", { notation, maximumSignificantDigits: 15, useGrouping: "min2" });
  return multiplesAround(low, high, step).map((at) => ({ at, label: at ? format(at) : "0" }));
}

/**
 * Does the same for Unix milliseconds, with labels in UTC. No step is much shorter than the gap between the values.
 * @type {(low: number, high: number, wanted: number, gap: number) => Tick[]}
 */
export function timeTicks(low, high, wanted, gap) {
  const least = Math.max((high - low) / wanted, gap);
  const step = timeSteps.find((s) => s >= least);
  if (!step) return monthTicks(low, high, least / (31 * day));

  return multiplesAround(low, high, step).map((at) => {
    const [date, time] = new Date(at).toISOString().split(/[TZ]/);
    if (at % day === 0) return { at, label: date };
    if (step < second) return { at, label: time };
    return { at, label: time.slice(0, step < minute ? 8 : 5) };
  });
}

/** @type {(low: number, high: number, leastMonths: number) => Tick[]} */
function monthTicks(low, high, leastMonths) {
  const step = [1, 2, 3, 6].find((s) => s >= leastMonths) ?? 12 * roundStep(leastMonths / 12);
  const [first, last] = [new Date(low), new Date(high)].map((date) => 12 * date.getUTCFullYear() + date.getUTCMonth());
  return multiplesAround(first, last, step).map((month) => {
    const at = new Date(0).setUTCFullYear(0, month);
    return { at, label: new Date(at).toISOString().replace(step < 12 ? /-01T.*/ : /-01-01T.*/, "") };
  });
}
