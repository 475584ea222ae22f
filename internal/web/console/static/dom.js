/**
 * Returns an element that the page must have.
 * @template {Element} T
 * @param {string} selector
 * @param {new () => T} type
 * @param {ParentNode} root
 */
export function find(selector, type, root = document) {
  const found = root.querySelector(selector);
  if (!(found instanceof type)) throw new Error(`The page has no ${selector}.`);
  return found;
}

/**
 * Creates an element. Strings become text, never markup.
 * @param {string} tag
 * @param {string} className
 * @param {(Node | string)[]} children
 */
export function element(tag, className, ...children) {
  const created = Object.assign(document.createElement(tag), { className });
  created.append(...children);
  return created;
}

/**
 * @param {string} className
 * @param {() => void} onclick
 * @param {(Node | string)[]} children
 * @returns {HTMLElement}
 */
export const button = (className, onclick, ...children) =>
  Object.assign(element("button", className, ...children), { type: "button", onclick });

/** @param {HTMLFormElement} form */
export const fieldsOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));

/** @param {string} text lines of name=value */
export function pairs(text) {
  return (text.match(/\S.*/g) ?? []).map((line) => {
    const at = line.indexOf("=");
    if (at < 1) throw new Error(`Write "${line}" as name=value.`);
    return [line.slice(0, at).trim(), line.slice(at + 1).trim()];
  });
}

/** @param {string} text */
export const optionalNumber = (text) => (text === "" ? undefined : Number(text));

/**
 * Resets a form and sets the fields that values names.
 * @param {HTMLFormElement} form
 * @param {Record<string, string | undefined>} values
 */
export function fill(form, values) {
  form.reset();
  for (const field of form.elements) {
    if (field instanceof HTMLInputElement && field.type === "checkbox") field.checked = values[field.name] === field.value;
    else if ("name" in field && "value" in field) field.value = values[String(field.name)] ?? field.value;
  }
  enableArguments();
}

/** Enables the field that a select names in data-argument while the selected option has an example for it. */
export function enableArguments() {
  for (const select of document.querySelectorAll("select")) {
    const field = select.form?.elements.namedItem(select.dataset.argument ?? "");
    if (!(field instanceof HTMLInputElement)) continue;
    field.placeholder = select.selectedOptions[0]?.dataset.example ?? "";
    field.disabled = !field.placeholder;
  }
}

/**
 * @param {string} id
 * @param {Record<string, string | undefined>} values
 */
export function openDialog(id, values) {
  fill(find(`#${id} form`, HTMLFormElement), values);
  find(`#${id} .error`, HTMLElement).textContent = "";
  find(`#${id}`, HTMLDialogElement).showModal();
}

/** @param {number | bigint} n */
export const count = (n) => n.toLocaleString("en-US");

/** @param {number | bigint} ms since 1970 */
export function formatTime(ms) {
  const iso = new Date(Number(ms)).toJSON();
  return iso ? `${iso.replace("T", " ").replace(/(\.000)?Z$/, "")} UTC` : `${ms} ms after 1970`;
}

/**
 * Puts the fields that have a value into the page's address.
 * @param {Record<string, string>} fields
 */
export const setQuery = (fields) =>
  history.replaceState(null, "", `?${new URLSearchParams(Object.entries(fields).filter(([, value]) => value))}`);

/**
 * Escapes the characters that are invisible or reorder their neighbours.
 * @param {string} text
 */
export const visible = (text) =>
  text.replace(
    /[^\P{Cc}\t\r\n]|[\p{Bidi_Control}\u200b\u2028\u2029\u2060\ufeff]/gu,
    (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );

/**
 * Changes only the nodes that differ, which keeps the focus, selections and scroll positions. An element with data-keep
 * belongs to a script, and must always have the same position.
 * @param {ChildNode} node
 * @param {ChildNode} wanted
 */
export function patch(node, wanted) {
  if (node.isEqualNode(wanted) || (node instanceof HTMLElement && "keep" in node.dataset)) return;
  if (!(node instanceof Element && wanted instanceof Element && node.tagName === wanted.tagName)) return node.replaceWith(wanted);
  for (const name of node.getAttributeNames()) if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of wanted.attributes) node.setAttribute(name, value);
  const [children, wantedChildren] = [[...node.childNodes], [...wanted.childNodes]];
  for (const [i, child] of children.entries()) {
    if (i < wantedChildren.length) patch(child, wantedChildren[i]);
    else child.remove();
  }
  node.append(...wantedChildren.slice(children.length));
}
