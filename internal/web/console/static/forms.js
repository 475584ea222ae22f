import { call, explain, goTo, parse, sleep } from "./api.js";
import { confirmSettings } from "./confirm.js";
import { count, element, fieldsOf, find, formatTime, openDialog, optionalNumber, pairs } from "./dom.js";
import { logIn } from "./login.js";
import { recordForms } from "./produce.js";
import { schemaActions } from "./schemas.js";
import { securityActions } from "./security.js";
import { viewActions } from "./views.js";

/** @import {Int64} from "./api.js" */
/** @typedef {{topic: string, partition: number, current_offset: Int64 | null, new_offset: Int64, note?: string}} NewOffset */

/** @param {NewOffset} offset */
function previewRow({ topic, partition, current_offset: current, new_offset: next, note }) {
  const numbers = [partition, current, next, current === null ? null : BigInt(next) - BigInt(current)];
  const cells = numbers.map((n) => element("td", "n", n === null ? "–" : count(n)));
  return element("tr", "", element("td", "wrap", topic, element("small", "", note ?? "")), ...cells);
}

/**
 * Says what the rows of a preview do not show.
 * @param {Record<string, string>} fields
 * @param {number} [time] as the broker has understood it
 */
function describeReset({ strategy, topic }, time) {
  if (time !== undefined) return `Consumers continue with the first records from ${formatTime(time)}.`;
  return strategy === "shift-by" && !topic ? "Partitions without a committed offset have nothing to shift, and are left out." : "";
}

/**
 * The actions that forms name in data-submit.
 * @type {Record<string, (path: string, fields: Record<string, string>) => Promise<unknown>>}
 */
const actions = {
  ...securityActions,
  ...schemaActions,
  ...viewActions,
  logIn,
  async createTopic(path, { topic, partitions, layout, table, configs }) {
    const settings = pairs(configs);
    if (layout) settings.push(["storage.layout", layout]);
    const body = { topic, table, partitions: optionalNumber(partitions), configs: Object.fromEntries(settings) };
    if (!(await confirmSettings(body.configs))) return;
    const created = await (await call("POST", path, body)).json();
    goTo(`${path}/${created.topic}`);
  },
  async createTable(path, { table }) {
    await call("PATCH", path, { table });
    // A storage worker names the table. Without one, the page of the table says so.
    for (let tries = 0; tries < 20; tries++) {
      const { topic } = await (await call("GET", `${path}?page_size=1`)).json();
      if (topic.table) break;
      await sleep(500);
    }
    goTo(`${path}/table`);
  },
  async changeSetting(path, { topic, setting, value, restore }) {
    const configs = { [setting]: restore ? null : value };
    if (!(await confirmSettings(configs, topic))) return;
    await call("PATCH", path, { configs });
    location.reload();
  },
  async appendSetting(path, { setting, entry }) {
    await call("PATCH", path, { append_configs: { [setting]: entry } });
    location.reload();
  },
  async addPartitions(path, { partitions }) {
    await call("PATCH", path, { partitions: Number(partitions) });
    location.reload();
  },
  async deleteTopic(path, { topic }) {
    if (path !== `/topics/${topic.trim()}`) throw new Error("The name does not match.");
    await call("DELETE", path);
    goTo("/topics");
  },
  ...recordForms,
  async previewReset(path, fields) {
    const response = await call("POST", path, { ...fields, partition: optionalNumber(fields.partition) });
    /** @type {{offsets: NewOffset[], time?: number}} */
    const { offsets, time } = parse(await response.text());
    if (offsets.length === 0) throw new Error("The group has no committed offsets.");
    find("#preview tbody", HTMLElement).replaceChildren(...offsets.map(previewRow));
    // JSON.stringify refuses bigints.
    const rows = offsets.map((o) => `{"topic":${JSON.stringify(o.topic)},"partition":${o.partition},"new_offset":${o.new_offset}}`);
    openDialog("preview", { offsets: rows.join(), meaning: describeReset(fields, time) });
  },
  async applyReset(path, { offsets }) {
    await call("POST", path, `{"offsets":[${offsets}],"execute":true}`);
    location.reload();
  },
  async acknowledgeLosses(path) {
    await call("DELETE", path);
    location.reload();
  },
  async deleteGroup(path) {
    await call("DELETE", path);
    goTo("/groups");
  },
};

/** @param {SubmitEvent} event */
export async function submit(event) {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || !form.dataset.submit) return;
  event.preventDefault();
  if (form.ariaBusy || document.body.ariaBusy) return;
  const failure = find(".error", HTMLElement, form);
  failure.textContent = "";
  form.ariaBusy = "true";
  try {
    await actions[form.dataset.submit](form.dataset.path ?? "", fieldsOf(form));
  } catch (error) {
    failure.textContent = explain(error);
  }
  form.ariaBusy = null;
}
