// The forms that create and change views. Each sends one statement.
import { call, goTo } from "./api.js";

/** @param {string} name */
const quoted = (name) => `"${name.trim().replaceAll('"', '""')}"`;

/** @param {string} text */
const literal = (text) => `'${text.trim().replaceAll("'", "''")}'`;

/** @param {string} query */
const run = (query) => call("POST", "/sql", { query });

/** @param {string} name */
const openView = (name) => goTo(`/views/${encodeURIComponent(name.trim().toLowerCase())}`);

/** @type {Record<string, (path: string, fields: Record<string, string>) => Promise<unknown>>} */
export const viewActions = {
  async createView(_, { name, kind, key = "", refresh = "", query }) {
    const given = Object.entries({ key, refresh }).filter(([, value]) => value.trim());
    const options = given.length ? ` WITH (${given.map(([option, value]) => `${option} = ${literal(value)}`).join(", ")})` : "";
    await run(`CREATE ${kind} ${quoted(name)}${options} AS\n${query}`);
    openView(name);
  },
  async replaceView(_, { query, dialect }) {
    await call("POST", "/sql", { query, dialect });
    location.reload();
  },
  async refreshView(_, { view }) {
    await run(`REFRESH MATERIALIZED VIEW ${quoted(view)}`);
    location.reload();
  },
  async renameView(_, { view, kind, name }) {
    await run(`ALTER ${kind} ${quoted(view)} RENAME TO ${quoted(name)}`);
    openView(name);
  },
  async dropView(_, { view, kind, name }) {
    if (name.trim() !== view) throw new Error("The name does not match.");
    await run(`DROP ${kind} ${quoted(view)}`);
    goTo("/views");
  },
};
