// The forms that register and delete schemas, and set their compatibility.
import { call, explain, goTo } from "./api.js";
import { confirmWarnings } from "./confirm.js";
import { fieldsOf, find, pairs } from "./dom.js";

/** @typedef {{compatible: boolean, compatibility: string, reasons: string[], warnings?: string[]}} Checked */

/**
 * Returns the address of a subject. The name is in the query, since a path cannot hold every name.
 * @param {string} path
 * @param {string} name
 * @param {Record<string, string>} query
 */
const named = (path, name, query = {}) => `${path}?${new URLSearchParams({ name, ...query })}`;

/** @param {Record<string, string>} fields */
function schemaOf({ type, schema, references }) {
  const parsed = pairs(references).map(([name, target]) => {
    const [, subject, version] = target.match(/^(.+?)\s*:\s*(\d+)$/) ?? [];
    if (!subject) throw new Error(`Write the reference ${name} as name=subject:version.`);
    return { name, subject, version: Number(version) };
  });
  return { type, schema, references: parsed };
}

/**
 * Throws the reasons if the schema is not compatible.
 * @param {string} subject
 * @param {object} schema
 */
async function check(subject, schema) {
  /** @type {Checked} */
  const checked = await (await call("POST", named("/subjects/-/check", subject), schema)).json();
  if (checked.compatible) return checked;
  throw new Error([`The schema is not compatible at the level ${checked.compatibility}:`, ...checked.reasons].join("\n"));
}

/** @param {Record<string, string>} fields */
const subjectOf = ({ subject, typed }) => subject ?? typed.trim();

/** @type {Record<string, (path: string, fields: Record<string, string>) => Promise<unknown>>} */
export const schemaActions = {
  async registerSchema(_, fields) {
    find("#register [role=status]", HTMLElement).textContent = "";
    const [name, schema] = [subjectOf(fields), schemaOf(fields)];
    const { warnings = [] } = await check(name, schema);
    if (!(await confirmWarnings(warnings))) return;
    const { subject, version } = await (await call("POST", named("/subjects/-/versions", name), schema)).json();
    goTo(named("/registry/-", subject, { version }));
  },
  async setCompatibility(_, { subject, level }) {
    const path = subject === undefined ? "/compatibility" : named("/subjects/-/compatibility", subject);
    await (level ? call("PUT", path, { compatibility: level }) : call("DELETE", path));
    location.reload();
  },
  async deleteSchemas(_, { subject, typed, version, permanent = "false" }) {
    if (typed.trim() !== subject.trim()) throw new Error("The name does not match.");
    await call("DELETE", named("/subjects/-", subject, { permanent, ...(version && { version }) }));
    goTo(version && permanent === "false" ? named("/registry/-", subject) : "/registry");
  },
};

/** @param {HTMLFormElement} form */
function enableCheck(form) {
  const [verdict, failure] = [find("[role=status]", HTMLElement, form), find(".error", HTMLElement, form)];
  form.oninput = form.onreset = () => verdict.replaceChildren();
  find("#check-schema", HTMLElement).onclick = async () => {
    if (!form.reportValidity()) return;
    verdict.textContent = failure.textContent = "";
    try {
      const fields = fieldsOf(form);
      const { compatibility, warnings = [] } = await check(subjectOf(fields), schemaOf(fields));
      verdict.textContent = [`The schema is compatible at the level ${compatibility}.`, ...warnings.map((w) => `But ${w}.`)].join("\n");
    } catch (error) {
      failure.textContent = explain(error);
    }
  };
}

const registerForm = document.querySelector("#register form");
if (registerForm instanceof HTMLFormElement) enableCheck(registerForm);
