// Decides which columns of a result a chart uses, and offers the user the choice.
import { element, find, patch, visible } from "./dom.js";
import { isNumber, isTime } from "./sql_grid.js";

/** @import {Column, Result} from "./sql_grid.js" */
/**
 * @typedef {object} Choice Columns by name. Whatever is absent is chosen by the page.
 * @property {string} [x] "" for the number of the row
 * @property {string[]} [y]
 * @property {string} [series] "" for none
 */
/**
 * @typedef {object} Roles Columns by index.
 * @property {number} x -1 for the number of the row
 * @property {number[]} values
 * @property {number[]} splits whose values name the series
 * @property {string[]} notes
 */

/** So many groups are taken for series even if most have only one row. */
const fewGroups = 8;
/** The value of an option that no column can have as its name. */
const automatic = "\0";

const form = find("#roles", HTMLFormElement);

/**
 * Returns a different name for each column, also if the query has repeated one.
 * @param {Column[]} columns
 */
export const namesOf = (columns) =>
  columns.map(({ name }, i) => (columns.findIndex((c) => c.name === name) < i ? `${name}#${i + 1}` : name));

/** @type {(rows: unknown[][], columns: number[]) => number} */
const countDistinct = (rows, columns) => new Set(rows.map((row) => JSON.stringify(columns.map((i) => row[i])))).size;

/**
 * The x axis is the first time, or else the first column, unless that is the only number.
 * @type {(columns: Column[], free: number[], hasValues: boolean) => number}
 */
function defaultX(columns, free, hasValues) {
  const leavesANumber = hasValues || free.filter((i) => isNumber(columns[i])).length > 1;
  return free.find((i) => isTime(columns[i])) ?? free.find((i) => leavesANumber || !isNumber(columns[i])) ?? -1;
}

/**
 * Returns the columns that tell apart the rows with the same x.
 * @type {(result: Result, x: number, free: number[], hasValues: boolean) => number[]}
 */
function defaultSplits({ columns, rows }, x, free, hasValues) {
  const places = x < 0 ? rows.length : countDistinct(rows, [x]);

  // Columns that differ in almost every row, such as an id, describe the rows instead of grouping them.
  /** @param {number[]} splits */
  const formsGroups = (splits) => {
    const groups = countDistinct(rows, splits);
    return groups <= rows.length / 2 || (places < rows.length && groups <= fewGroups);
  };
  const texts = free.filter((i) => !isNumber(columns[i]) && !isTime(columns[i]));
  const splits = formsGroups(texts) ? texts : [];
  if (x < 0 || countDistinct(rows, [x, ...splits]) > 0.9 * rows.length) return splits;

  // Whole numbers such as a status are names too, if the query has grouped by them. The last number remains to be drawn.
  const numbers = free.filter((i) => isNumber(columns[i]));
  const codes = numbers.slice(0, hasValues ? undefined : -1).filter((i) => /INT/.test(columns[i].type));
  for (let n = 1; n <= codes.length; n++) {
    const wider = [...splits, ...codes.slice(0, n)].sort((a, b) => a - b);
    if (countDistinct(rows, [x, ...wider]) === rows.length) return formsGroups(wider) ? wider : splits;
  }
  return splits;
}

/**
 * A choice that the result cannot meet is ignored, with a note.
 * @param {Result} result
 * @param {Choice} choice
 * @returns {Roles}
 */
export function rolesOf(result, choice) {
  const { columns } = result;
  const names = namesOf(columns);
  /** @type {string[]} */
  const notes = [];
  /** @type {(name: string | undefined, needsNumbers?: boolean) => number | undefined} */
  const lookUp = (name, needsNumbers) => {
    if (name === undefined) return undefined;
    const i = names.indexOf(name);
    const fits = i < 0 ? name === "" && !needsNumbers : !needsNumbers || isNumber(columns[i]);
    if (!fits) notes.push(`The result has no column ${needsNumbers ? "of numbers " : ""}named “${visible(name.slice(0, 40))}”.`);
    return fits ? i : undefined;
  };

  const chosenX = lookUp(choice.x);
  const chosenSplit = lookUp(choice.series);
  const chosenValues = [...new Set(choice.y)].flatMap((name) => lookUp(name, true) ?? []);
  const hasValues = chosenValues.length > 0;

  const unchosen = [...columns.keys()].filter((i) => i !== chosenSplit && !chosenValues.includes(i));
  const x = chosenX ?? defaultX(columns, unchosen, hasValues);
  const free = unchosen.filter((i) => i !== x);
  const splits = chosenSplit === undefined ? defaultSplits(result, x, free, hasValues) : [chosenSplit].filter((i) => i >= 0);
  const values = hasValues ? chosenValues : free.filter((i) => isNumber(columns[i]) && !splits.includes(i));
  return { x, values, splits, notes };
}

/**
 * Shows the roles in the form above the chart.
 * @param {Column[]} columns
 * @param {Roles} roles
 */
export function showRoles(columns, { x, values, splits }) {
  const names = namesOf(columns);
  /** @type {(id: string, first: HTMLOptionElement[], value: string) => void} */
  const fill = (id, first, value) => {
    const select = find(`#${id}`, HTMLSelectElement);
    const options = names.map((name) => new Option(visible(name), name));
    patch(select, Object.assign(element("select", "", ...first, ...options), { id }));
    select.value = value;
  };
  fill("chart-x", [new Option("Row number", "")], names[x] ?? "");

  // Only the page splits by several columns, so that option stands for leaving the choice to it.
  const several = new Option(visible(splits.map((i) => names[i]).join(", ")), automatic);
  const chosen = splits.length > 1 ? several.value : (names[splits[0]] ?? "");
  fill("chart-series", [new Option("None", ""), ...(splits.length > 1 ? [several] : [])], chosen);

  const numbers = [...columns.keys()].filter((i) => isNumber(columns[i]));
  const boxes = numbers.map((i) => {
    const box = Object.assign(element("input", ""), { type: "checkbox", value: names[i] });
    return element("label", "check", box, element("span", "", visible(names[i])));
  });
  const list = find("#chart-y", HTMLElement);
  patch(list, Object.assign(element("div", "", ...boxes), { id: list.id }));
  for (const [k, box] of [...list.querySelectorAll("input")].entries()) box.checked = values.includes(numbers[k]);
  form.hidden = numbers.length === 0;
}

/**
 * Calls a listener with each change that the user makes in the form.
 * @param {(change: Choice) => void} listener
 */
export function onChoice(listener) {
  form.onchange = ({ target }) => {
    if (!(target instanceof HTMLSelectElement)) {
      return listener({ y: [...form.querySelectorAll("input")].filter((box) => box.checked).map((box) => box.value) });
    }
    listener(target.id === "chart-x" ? { x: target.value } : { series: target.value === automatic ? undefined : target.value });
  };
}
