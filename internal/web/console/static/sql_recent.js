// The queries that a user has run. The browser keeps a list for each user of each cluster.
import { button, element, find, visible } from "./dom.js";

/** @typedef {{query: string, at: number}} Recent */

const maxQueries = 30;
const maxLength = 20_000;
const key = `sql ${find("#sql", HTMLElement).dataset.owner}`;

/** @returns {Recent[]} */
function load() {
  try {
    return [...JSON.parse(localStorage.getItem(key) ?? "[]")];
  } catch {
    return [];
  }
}

/** @param {string} query */
export function remember(query) {
  if (query.length > maxLength) return;
  const list = [{ query, at: Date.now() }, ...load().filter((other) => other.query !== query)];
  try {
    localStorage.setItem(key, JSON.stringify(list.slice(0, maxQueries)));
  } catch {
    // A full or disabled storage must not stop the query.
  }
}

/** @param {(query: string) => void} onChoice */
export function openRecent(onChoice) {
  const dialog = find("#recent", HTMLDialogElement);
  const entries = load().map(({ query, at }) => {
    const choose = () => {
      dialog.close();
      onChoice(query);
    };
    return button("saved", choose, `${new Date(at).toISOString().slice(0, 16).replace("T", " ")} UTC`, element("code", "", visible(query)));
  });

  const forget = find("#forget", HTMLButtonElement);
  forget.disabled = entries.length === 0;
  forget.onclick = () => {
    localStorage.removeItem(key);
    dialog.close();
  };

  if (entries.length === 0) entries.push(element("p", "muted", "None yet. This browser keeps the queries that you run."));
  find(".list", HTMLElement, dialog).replaceChildren(...entries);
  dialog.showModal();
}
