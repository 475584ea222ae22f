/**
 * @typedef {{key: string, value: string | null, value_encoding?: string}} Header
 * @typedef {{partition: number, offset: number, timestamp: number, key: string | null, key_encoding?: string,
 *   value: string | null, value_encoding?: string, headers: Header[], size: number, truncated?: boolean}} Message
 * @typedef {{matched: number, scanned: number, at_end: boolean}} Progress
 * @typedef {{record?: Message, progress?: Progress, done?: Progress & {cursor: string}, error?: {message: string}}} ReadEvent
 */

/**
 * Calls the API, and throws its message if it fails.
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 * @param {AbortSignal} [signal]
 */
export async function call(method, path, body, signal) {
  const headers = { "Content-Type": "application/json" };
  // A relative URL would inherit credentials from the page's address, which fetch refuses.
  const response = await fetch(`${location.origin}/api/v1${path}`, { method, headers, body: JSON.stringify(body), signal });
  if (response.ok) return response;
  const failure = await response.json().catch(() => ({}));
  throw new Error(failure.error?.message ?? `The server responded with status ${response.status}.`);
}

/**
 * Reads records of the page's topic and returns the summary.
 * @param {Record<string, string>} query
 * @param {(event: ReadEvent) => void} onEvent
 * @param {AbortSignal} [signal]
 */
export async function read(query, onEvent, signal) {
  const response = await call("GET", `${location.pathname}?${new URLSearchParams(query)}`, undefined, signal);
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ; ) {
    const chunk = await reader?.read();
    signal?.throwIfAborted();
    if (!chunk || chunk.done) throw new Error("The connection ended early.");
    const lines = (rest + chunk.value).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) {
      /** @type {ReadEvent} */
      const event = JSON.parse(line);
      if (event.error) throw new Error(event.error.message);
      if (event.done) return event.done;
      onEvent(event);
    }
  }
}

/** @param {unknown} error */
export function explain(error) {
  if (error instanceof TypeError) return `The broker cannot be reached (${error.message}).`;
  return error instanceof Error ? error.message : String(error);
}

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
