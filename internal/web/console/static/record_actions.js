// The links and buttons of an open record.
import { explain, pagePath, sleep, urlOf, wholeRecord } from "./api.js";
import { element, openDialog } from "./dom.js";
import { jsonLine, save } from "./export.js";

/** @import {Message} from "./api.js" */

/**
 * Returns a button that copies a text of the whole record. Plain HTTP has no clipboard API, so there it saves a file.
 * @param {string} label
 * @param {Message} m
 * @param {(whole: Message) => string} textOf
 */
export function copyButton(label, m, textOf) {
  const button = element("button", "link", label);
  button.onclick = async () => {
    const blob = Promise.resolve(m.truncated ? wholeRecord(m) : m).then((whole) => new Blob([textOf(whole)], { type: "text/plain" }));
    try {
      // Safari allows the write only during the click, so it gets the promise.
      if (navigator.clipboard) await Promise.all([blob, navigator.clipboard.write([new ClipboardItem({ "text/plain": blob })])]);
      else save(`${m.topic}-${m.partition}-${m.offset}.txt`, [await blob]);
    } catch (error) {
      return button.replaceChildren(`${label} failed: ${explain(error)}`);
    }
    button.textContent = navigator.clipboard ? "Copied" : "Saved as a file";
    await sleep(1500);
    button.textContent = label;
  };
  return button;
}

/** @param {Message} m */
export function recordActions(m) {
  const link = (text = "", properties = {}) => Object.assign(element("a", "", text), properties);
  const record = `${m.partition}/${m.offset}`;
  const query = `record=${record}${document.querySelector("#numbers:checked") ? "&numbers=true" : ""}`;
  const actions = element("p", "block record-actions", link("Link to this record", { href: `?${query}` }));
  actions.append(copyButton("Copy as JSON", m, (whole) => jsonLine(whole).trimEnd()));
  if (m.value) actions.append(link("Download the value", { href: urlOf(`/api/v1${pagePath}/${record}`), download: "" }));
  if (document.getElementById("again")) {
    const again = element("button", "link", "Produce again");
    again.onclick = () => openDialog("again", { record });
    actions.append(again);
  }
  return actions;
}
