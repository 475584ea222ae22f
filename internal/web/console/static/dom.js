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

/** @param {HTMLFormElement} form */
export const fieldsOf = (form) => Object.fromEntries([...new FormData(form)].map(([name, value]) => [name, String(value)]));

/**
 * Resets a form and sets the fields that values names.
 * @param {HTMLFormElement} form
 * @param {Record<string, string | undefined>} values
 */
export function fill(form, values) {
  form.reset();
  for (const field of form.elements) {
    if (field instanceof HTMLInputElement || field instanceof HTMLSelectElement) field.value = values[field.name] ?? field.value;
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

/** @param {number} n */
export const count = (n) => n.toLocaleString("en-US");
