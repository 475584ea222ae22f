/**
 * @typedef {number | bigint} Int64
 * @typedef {{key: string, value: string | null, value_encoding?: string}} Header
 * @typedef {{schema_id: string, json?: string, error?: string}} Decoded
 * @typedef {{name: string, value: string | null, value_encoding?: string, truncated?: boolean}} FieldValue
 * @typedef {{topic: string, partition: number, offset: Int64, timestamp: Int64, key: string | null, key_encoding?: string,
 *   value: string | null, value_encoding?: string, headers: Header[], size: number, truncated?: boolean,
 *   key_decoded?: Decoded, value_decoded?: Decoded, fields?: FieldValue[]}} Message
 * @typedef {{matched: number, scanned: number, at_end: boolean}} Progress
 * @typedef {{record?: Message, progress?: Progress, done?: Progress & {cursor: string, older?: string, time?: Int64},
 *   error?: {code: number, message: string}}} ReadEvent
 */

/**
 * Parses JSON. Integers that a number would round become bigints.
 * @param {string} text
 */
export const parse = (text) =>
  JSON.parse(text, (_, value, { source = "" } = {}) => (!Number.isSafeInteger(value) && /^-?\d+$/.test(source) ? BigInt(source) : value));

/** With this header, a request without a login gets status 401 but no password dialog. */
export const fromScript = { "X-Korvet-Console": "1" };

/** The path below which a proxy serves the console, or "". */
const prefix = new URL("..", import.meta.url).pathname.slice(0, -1);

/** This page's path within the console. */
export const pagePath = location.pathname.slice(prefix.length) || "/";

/**
 * Returns the URL of a path within the console. A relative one would inherit credentials from the page's address, which
 * fetch refuses.
 * @param {string} path begins with a slash
 */
export const urlOf = (path) => location.origin + prefix + path;

/** @param {string} path */
export const goTo = (path) => location.assign(urlOf(path));

/** Opens the login page, which returns to this page. */
export const askForLogin = () => goTo(`/login?${new URLSearchParams({ next: pagePath + location.search })}${location.hash}`);

/**
 * Calls the API, and throws its message if it fails. The cause of the error is the HTTP status.
 * @param {string} method
 * @param {string} path
 * @param {object | string} [body] a string is sent as it is
 * @param {AbortSignal} [signal]
 */
export async function call(method, path, body, signal) {
  const headers = { ...fromScript, "Content-Type": "application/json" };
  const json = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(urlOf(`/api/v1${path}`), { method, headers, body: json, signal });
  if (response.ok) return response;
  throw await errorOf(response);
}

/** A failure that the API has reported. Its cause is the HTTP status. */
export class ApiError extends Error {
  /** @type {{offset: number, line: number, column: number} | undefined} the place in a SQL query */
  position;
}

/** @param {Response} response */
export async function errorOf(response) {
  const failure = await response.json().catch(() => ({}));
  const error = new ApiError(failure.error?.message ?? `The server responded with status ${response.status}.`, { cause: response.status });
  error.position = failure.error?.position;
  return error;
}

/**
 * Reads records of the page's topic and returns the summary.
 * @param {Record<string, string>} query
 * @param {(event: ReadEvent) => void} onEvent
 * @param {AbortSignal} [signal]
 */
export async function read({ at, ...query }, onEvent, signal) {
  const response = await call("POST", `${pagePath}/read?${new URLSearchParams(query)}`, { at }, signal);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const chunk = await reader?.read();
    signal?.throwIfAborted();
    if (!chunk || chunk.done) throw new TypeError("the connection ended early");
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      /** @type {ReadEvent} */
      const event = parse(line);
      if (event.error) throw new Error(event.error.message, { cause: event.error.code });
      if (event.done) return event.done;
      onEvent(event);
    }
  }
}

/**
 * Loads a record that a read has cut.
 * @param {Message} m
 * @param {AbortSignal} [signal]
 * @returns {Promise<Message>}
 */
export async function wholeRecord({ topic, partition, offset }, signal) {
  const response = await call("GET", `/topics/${topic}/messages/${partition}/${offset}/record`, undefined, signal);
  return parse(await response.text());
}

/** @param {unknown} error */
export const isTemporary = (error) =>
  error instanceof TypeError || (error instanceof Error && (error.cause === 429 || Number(error.cause) >= 500));

/** @param {unknown} error */
export function explain(error) {
  if (error instanceof TypeError) return `The broker cannot be reached (${error.message}).`;
  return error instanceof Error ? error.message : String(error);
}

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
