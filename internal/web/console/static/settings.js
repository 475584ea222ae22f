// The dialog that changes a topic's setting.
import { element, find } from "./dom.js";

/** @type {Record<string, string>} */
const hints = {
  retention: "A retention takes a unit, such as 12h, 7d or 1y, or is forever. Without a unit it counts milliseconds.",
  time: "A time takes a unit, such as 30s, 12h or 7d. Without one it counts milliseconds.",
  size: "A size takes a unit, such as 512KB or 10GB. Without one it counts bytes.",
};

/**
 * Gives the dialog the input that fits a setting.
 * @param {DOMStringMap} setting the data of the setting's button
 */
export function fitSettingInput({ input = "text", choices = "", value = "" }) {
  const options = [...new Set([...choices.split(" "), value])].map((choice) => new Option(choice));
  const control = input === "choice" ? element("select", "", ...options) : element("input", "");
  if (control instanceof HTMLInputElement) {
    const numeric = input === "integer" || input === "number";
    Object.assign(control, { type: numeric ? "number" : "text", step: input === "number" ? "any" : "1", autocomplete: "off" });
  }
  find("#setting [name=value]", HTMLElement).replaceWith(Object.assign(control, { name: "value", autofocus: true }));
  find("#setting small", HTMLElement).textContent = hints[input] ?? "";
}
