// Runs a query and repeats it. A page has at most one request at a time.
import { call, isTemporary } from "./api.js";

/** @import {Result} from "./sql_grid.js" */
/**
 * @typedef {"idle" | "running" | "waiting" | "refreshing" | "downloading" | "stopped"} State
 *   While "waiting", the query has succeeded and is repeated if there is an interval.
 * @typedef {object} Listener
 * @property {() => void} onState
 * @property {(result: Result) => void} onResult
 * @property {(error: unknown) => void} onError
 */

/** A page shows at most this many rows. A download has the broker's limit. */
const maxRows = 5000;

export class Runner {
  /** @type {State} */
  state = "idle";
  /** The text that the user last ran. Refreshes and downloads never use what was typed since. */
  query = "";

  #listener;
  #seconds = 0;
  #timer = 0;
  #request = new AbortController();

  /** @param {Listener} listener */
  constructor(listener) {
    this.#listener = listener;
    document.addEventListener("visibilitychange", () => this.#schedule());
    addEventListener("pagehide", () => this.isActive && this.stop());
  }

  /** Whether a request is under way, or will be. */
  get isActive() {
    return this.state === "waiting" ? this.#seconds > 0 : !["idle", "stopped"].includes(this.state);
  }

  /** @param {number} seconds between the end of one run and the next; 0 for none */
  refreshEvery(seconds) {
    this.#seconds = seconds;
    this.#schedule();
    this.#listener.onState();
  }

  /** @param {string} query */
  run(query) {
    this.query = query;
    return this.#execute("running");
  }

  stop() {
    this.#enter("stopped");
  }

  /** Stops, and forgets the query. */
  reset() {
    this.query = "";
    this.#enter("idle");
  }

  /** Runs the query again for a file. The result is null if that was stopped. */
  async download() {
    const next = ["waiting", "refreshing"].includes(this.state) ? "waiting" : "idle";
    const signal = this.#enter("downloading");
    try {
      const response = await call("POST", "/sql", { query: this.query, format: "spreadsheet" }, signal);
      return await response.blob(); // This fails if the broker breaks a stream off.
    } catch (error) {
      if (signal.aborted) return null;
      throw error;
    } finally {
      if (!signal.aborted) this.#enter(next);
    }
  }

  /** @param {"running" | "refreshing"} state */
  async #execute(state) {
    const signal = this.#enter(state);
    try {
      const result = await (await call("POST", "/sql", { query: this.query, max_rows: maxRows }, signal)).json();
      signal.throwIfAborted();
      this.#listener.onResult({ ...result, query: this.query });
      this.#enter(result.columns.length > 0 ? "waiting" : "idle"); // A statement without a result has changed something.
    } catch (error) {
      if (signal.aborted) return;
      this.#listener.onError(error);
      this.#enter(state === "refreshing" && isTemporary(error) ? "waiting" : "idle");
    }
  }

  /**
   * Aborts the request of the previous state, which stops its query, and returns the signal for the new state's.
   * @param {State} state
   */
  #enter(state) {
    this.#request.abort();
    this.#request = new AbortController();
    this.state = state;
    this.#schedule();
    this.#listener.onState();
    return this.#request.signal;
  }

  #schedule() {
    clearTimeout(this.#timer);
    const repeats = this.state === "waiting" && this.#seconds > 0 && !document.hidden;
    if (repeats) this.#timer = setTimeout(() => this.#execute("refreshing"), 1000 * this.#seconds);
  }
}
