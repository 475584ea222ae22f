// Reads texts that name a time or a period, as strftime and monthname write them.

/**
 * @typedef {Record<string, string | undefined>} Parts the named groups of a pattern
 * @typedef {object} Format
 * @property {RegExp[]} patterns
 * @property {(parts: Parts) => number} place in Unix milliseconds for an instant, and otherwise in its own unit
 * @property {"instant" | "clock" | "count"} kind a clock has the milliseconds since midnight, and a count has whole periods
 * @property {number} [cycle] the distance after which the texts repeat, as the names of months do
 */

const day = 86_400_000;
const months = "january february march april may june july august september october november december".split(" ");
const weekdays = "monday tuesday wednesday thursday friday saturday sunday".split(" ");

/** @type {(names: string[], text: string) => number} */
const indexIn = (names, text) => names.findIndex((name) => name.startsWith(text.toLowerCase()));

/** @param {string[]} names */
const anyOf = (names) => names.flatMap((name) => [name, name.slice(0, 3)]).join("|");

/** @param {string[]} sources */
const patterns = (...sources) => sources.map((source) => new RegExp(`^${source}$`, "i"));

const year = "(?<year>(?:19|2[01])\\d\\d)";
const month = "(?<month>0?[1-9]|1[0-2])";
const fullMonth = "(?<month>0[1-9]|1[0-2])";
const monthName = `(?<month>${anyOf(months)})`;
const date = "(?<date>0?[1-9]|[12]\\d|3[01])";
const quarter = "Q(?<quarter>[1-4])";
const week = "W(?<week>[0-4]?\\d|5[0-3])";
const hours = "(?<hours>[01]?\\d|2[0-3])";
const minutes = ":(?<minutes>[0-5]\\d)(?::(?<seconds>[0-5]\\d(?:\\.\\d+)?))?";
const zone = "(?:Z| ?(?<sign>[+-])(?<zoneHours>\\d\\d):?(?<zoneMinutes>\\d\\d)?)";

/**
 * Returns the month from 0.
 * @param {Parts} parts
 */
const monthOf = ({ month = "" }) => (/^\d/.test(month) ? Number(month) - 1 : indexIn(months, month));

/** @param {Parts} parts */
const clockOf = ({ hours = "0", minutes = "0", seconds = "0" }) => 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));

/** @param {Parts} parts */
function instantOf(parts) {
  const offset = clockOf({ hours: parts.zoneHours, minutes: parts.zoneMinutes });
  return Date.UTC(Number(parts.year), monthOf(parts), Number(parts.date)) + clockOf(parts) + (parts.sign === "-" ? offset : -offset);
}

/**
 * Counts the weeks since 1970. By ISO 8601, a year's first week is the one with 4 January.
 * @param {Parts} parts
 */
function weekOf({ year, week }) {
  const daysSinceAMonday = Date.UTC(Number(year), 0, 4) / day + 3;
  return Math.floor(daysSinceAMonday / 7) + Number(week) - 1;
}

/** @type {Format[]} */
const formats = [
  {
    patterns: patterns(
      `${year}[-/]${month}[-/]${date}(?:[T ]${hours}(?:${minutes}${zone}?)?)?`,
      `${year}${fullMonth}(?<date>0[1-9]|[12]\\d|3[01])`,
      `${date}[- ]${monthName}[- ]${year}`,
      `${monthName} ${date},? ${year}`,
    ),
    place: instantOf,
    kind: "instant",
  },
  {
    patterns: patterns(
      `${year}[-/]${month}`,
      `${year}${fullMonth}`,
      `${month}[-/]${year}`,
      `${year}[- ]${monthName}`,
      `${monthName}[- ]${year}`,
    ),
    place: (parts) => 12 * Number(parts.year) + monthOf(parts),
    kind: "count",
  },
  {
    patterns: patterns(`${year}[- ]?${quarter}`, `${quarter}[- ]${year}`),
    place: ({ year, quarter }) => 4 * Number(year) + Number(quarter),
    kind: "count",
  },
  { patterns: patterns(`${year}[- ]?${week}`), place: weekOf, kind: "count" },
  { patterns: patterns(year), place: ({ year }) => Number(year), kind: "count" },
  { patterns: patterns(monthName), place: monthOf, kind: "count", cycle: 12 },
  { patterns: patterns(quarter), place: ({ quarter }) => Number(quarter), kind: "count", cycle: 4 },
  { patterns: patterns(`(?<name>${anyOf(weekdays)})`), place: ({ name = "" }) => indexIn(weekdays, name), kind: "count", cycle: 7 },
  { patterns: patterns(hours + minutes), place: clockOf, kind: "clock", cycle: day },
  { patterns: patterns("W?(?<number>\\d\\d?)"), place: ({ number }) => Number(number), kind: "count" },
];

/**
 * Returns the format that all texts have, with the place of each text, or undefined if there is none.
 * @param {string[]} texts
 */
export function periodsOf(texts) {
  for (const format of formats) {
    const pattern = format.patterns.find((candidate) => texts.every((text) => candidate.test(text)));
    if (!pattern) continue;

    const places = new Map(texts.map((text) => [text, format.place(pattern.exec(text)?.groups ?? {})]));
    return { kind: format.kind, cycle: format.cycle, places };
  }
  return undefined;
}
