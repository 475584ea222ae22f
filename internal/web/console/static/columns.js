// The fields that the list of messages shows as columns.
import { wholeRecord } from "./api.js";
import { element, find, visible } from "./dom.js";

/** @import {FieldValue, Message} from "./api.js" */

const maxSuggested = 8;
/** A longer value wraps. */
const maxCharacters = 48;
const maxSuggestedCharacters = 4 * maxCharacters;

/** @type {Map<string, number>} the characters of the longest value, by the field's name */
let widths = new Map();

/**
 * Gives the list a column for each of a record's fields, and widens those that it needs to. All records of a read have
 * the same fields.
 * @param {Message} m
 */
export function fitColumns({ fields = [] }) {
  const [list, heading] = [find("#list", HTMLElement), find("#list .heading", HTMLElement)];
  const before = JSON.stringify([...widths]);
  /** @param {FieldValue} field */
  const widthOf = ({ name, value }) => Math.min(maxCharacters, Math.max(widths.get(name) ?? name.length, value?.length ?? 0));
  widths = new Map(fields.map((field) => [field.name, widthOf(field)]));
  if (JSON.stringify([...widths]) === before) return;
  for (const cell of heading.querySelectorAll(".field")) cell.remove();
  heading.children[3].after(...fields.map(({ name }) => element("span", "field", visible(name))));
  const pixels = [...widths.values()].map((characters) => Math.ceil(characters * 7.3));
  list.classList.toggle("with-fields", fields.length > 0);
  list.style.setProperty("--fields", pixels.map((n) => `${n}px`).join(" "));
  list.style.setProperty("--fields-width", `${pixels.reduce((sum, n) => sum + n + 18, 0)}px`);
}

/** @param {unknown} value */
const isObject = (value) => value instanceof Object && !Array.isArray(value);

/**
 * Returns an object's members, each with its path as one would type it.
 * @param {string} parent
 * @param {object} object
 */
const membersOf = (parent, object) =>
  Object.entries(object).map(([name, value]) => {
    const step = /^[a-z_]\w*$/i.test(name) ? `.${name}` : `[${visible(JSON.stringify(name))}]`;
    return { path: parent + step, value };
  });

/**
 * Returns the paths of a JSON object's fields, followed by those of the objects in it. Lists and long texts make rows
 * tall, so they count only if there is nothing else.
 * @param {string | null} text
 */
function pathsOf(text) {
  let parsed;
  try {
    parsed = JSON.parse(text ?? "");
  } catch {
    return [];
  }
  if (!isObject(parsed)) return [];

  const outer = membersOf("value", parsed);
  const inner = outer.flatMap(({ path, value }) => (isObject(value) ? membersOf(path, value) : []));
  const scalars = [...outer, ...inner].filter(({ value }) => !(value instanceof Object));
  const short = scalars.filter(({ value }) => `${value}`.length <= maxSuggestedCharacters);
  return (short.length > 0 ? short : outer).map(({ path }) => path);
}

/** @param {Message} [m] */
const valueTextOf = (m) => m?.value_decoded?.json ?? m?.value ?? null;

/**
 * Returns the first fields of the first record whose value is an object.
 * @param {(Message | undefined)[]} messages
 */
export async function suggestFields(messages) {
  const first = messages.find((m) => /^\s*\{\s*"/.test(valueTextOf(m) ?? ""));
  const whole = first?.truncated ? await wholeRecord(first) : first;

  const paths = pathsOf(valueTextOf(whole));
  if (paths.length === 0) throw new Error("No fields were found. They need a value that is a JSON object or has a schema.");
  return paths.slice(0, maxSuggested).join(", ");
}
