// Reads DuckDB's names of nested types, and writes their values.

/** @typedef {{name: string, type: string}} Field name is "" in a struct whose fields have none */

/** @param {string} type */
export const isExactNumber = (type) => /^(U?[A-Z]*INT|U?INTEGER|BIGNUM|DECIMAL\([\d, ]+\))$/.test(type);

/**
 * Returns the type of a list's items, or undefined for another type.
 * @param {string} type
 */
export const itemTypeOf = (type) => type.match(/^(.*)\[\d*\]$/s)?.[1];

/**
 * Returns what a type has between its parentheses, split at the commas.
 * @param {string} type
 */
function parametersOf(type) {
  const parameters = [""];
  let depth = 0;
  for (const [part] of type.slice(type.indexOf("(") + 1, -1).matchAll(/"[^"]*"|'[^']*'|./gs)) {
    depth += Number(part === "(") - Number(part === ")");
    if (part === "," && depth === 0) parameters.push("");
    else parameters[parameters.length - 1] += part;
  }
  return parameters.map((parameter) => parameter.trim());
}

/**
 * Returns the fields of a struct, and none for another type.
 * @type {(type: string) => Field[]}
 */
export function fieldsOf(type) {
  if (/^TUPLE\(.*\)$/s.test(type)) return parametersOf(type).map((field) => ({ name: "", type: field }));
  if (!/^STRUCT\(.+\)$/s.test(type)) return [];

  return parametersOf(type).map((field) => {
    const [, quoted, bare, fieldType] = field.match(/^(?:"((?:[^"]|"")*)"|(\S+)) (.*)/s) ?? [];
    return { name: quoted?.replaceAll('""', '"') ?? bare ?? "", type: fieldType ?? field };
  });
}

/**
 * Returns the function that writes a type's values as JSON. Large integers and decimals arrive as strings, so that they
 * keep their digits, and are written as numbers.
 * @type {(type: string) => (value: unknown) => string}
 */
export function jsonWriter(type) {
  const write = valueWriter(type);
  return (value) => (value === null ? "null" : write(value));
}

/** @type {(type: string) => (value: unknown) => string} */
function valueWriter(type) {
  if (isExactNumber(type)) return String;

  const itemType = itemTypeOf(type);
  if (itemType) {
    const write = jsonWriter(itemType);
    return (list) => `[${[list].flat().map(write)}]`;
  }
  if (type.startsWith("MAP(")) {
    const write = jsonWriter(parametersOf(type)[1]);
    return (map) => `{${Object.entries(Object(map)).map(([key, value]) => `${JSON.stringify(key)}:${write(value)}`)}}`;
  }

  const fields = fieldsOf(type).map(({ name, type }) => ({ name, write: jsonWriter(type) }));
  if (fields.length === 0) return (value) => JSON.stringify(value);
  return (struct) => {
    if (Array.isArray(struct)) return `[${fields.map(({ write }, i) => write(struct[i]))}]`;
    return `{${fields.map(({ name, write }) => `${JSON.stringify(name)}:${write(Object(struct)[name])}`)}}`;
  };
}
