// The two ways to a single record: its key and its position.
import { call, pagePath, parse } from "./api.js";

/** @import {Message} from "./api.js" */
/** @typedef {{record: Message | null, description: string}} Picked */

/**
 * Finds the latest record of a key.
 * @param {Record<string, string>} fields
 * @param {AbortSignal} signal
 * @returns {Promise<Picked>}
 */
export async function lookUp({ key, encoding }, signal) {
  const response = await call("POST", pagePath.replace(/messages$/, "keys"), { keys: [key], encoding }, signal);
  /** @type {{records: ((Message & {other_partitions?: number[]}) | null)[], warning?: string}} */
  const { records, warning } = parse(await response.text());
  const [record] = records;
  if (warning) throw new Error(`The key has no record as text, and ${warning}`);
  if (!record) return { record, description: "The key has no record, or its latest is a tombstone." };

  const others = record.other_partitions ? ` It has older ones in partition ${record.other_partitions.join(", ")}.` : "";
  return { record, description: `The latest committed record of the key.${others}` };
}

/**
 * Loads the record that a link names.
 * @param {string} position PARTITION/OFFSET
 * @param {AbortSignal} signal
 * @returns {Promise<Picked>}
 */
export async function loadLinked(position, signal) {
  if (!/^\d+\/\d+$/.test(position)) throw new Error("The link must name a record as PARTITION/OFFSET.");

  const response = await call("GET", `${pagePath}/${position}/record`, undefined, signal);
  return { record: parse(await response.text()), description: "One record. Search to see the others." };
}
