// The forms for users, personal passwords, ACLs and quotas.
import { call } from "./api.js";
import { confirmWarnings } from "./confirm.js";
import { find } from "./dom.js";

/** @param {Record<string, string>} fields */
function newPassword({ password, repeated }) {
  if (password !== repeated) throw new Error("The passwords do not match.");
  return password;
}

/** @param {string} typed a user's name, or a principal */
const principalOf = (typed) =>
  /^group\s*:/i.test(typed) ? typed.replace(/^group\s*:/i, "Group:") : typed.replace(/^(user\s*:)?/i, "User:");

/** The checked operations, without those that are hidden because they do not apply to the resource type. */
const checkedOperations = () =>
  [...document.querySelectorAll("#acl [name=operation]:checked")]
    .filter((box) => box.checkVisibility())
    .map((box) => box.getAttribute("value"));

/** @param {Record<string, string>} fields */
const limitsOf = ({ produce, consume, request }) => ({
  producer_byte_rate: produce.trim() || null,
  consumer_byte_rate: consume.trim() || null,
  request_percentage: request || null,
});

/** @type {typeof call} */
async function change(method, path, body) {
  const response = await call(method, path, body);
  location.reload();
  return response;
}

/**
 * Makes a change that has typed names, after a question if they are probably wrong.
 * @param {string} method
 * @param {string} path
 * @param {object} body
 */
async function checkAndChange(method, path, body) {
  const checked = await call(method, path, { ...body, validate_only: true });
  const { warnings = [] } = await checked.json();
  if (await confirmWarnings(warnings)) await change(method, path, body);
}

/** @type {Record<string, (path: string, fields: Record<string, string>) => Promise<unknown>>} */
export const securityActions = {
  remove: (_, { target }) => change("DELETE", target),
  createUser: (path, fields) => checkAndChange("POST", path, { user: fields.user, password: newPassword(fields), acls: fields.acls }),
  deleteUser: (_, { target, acls }) => change("DELETE", `${target}${target.includes("?") ? "&" : "?"}acls=${acls}`),
  async createPassword(path, { label, lifetime }) {
    const { password } = await (await call("POST", path, { label, lifetime })).json();
    find("#create", HTMLDialogElement).close();
    find("#secret", HTMLElement).textContent = password;
    const dialog = find("#created", HTMLDialogElement);
    dialog.addEventListener("close", () => location.reload());
    dialog.showModal();
  },
  setPassword: (_, fields) => change("PUT", fields.target, { password: newPassword(fields) }),
  saveACL: (path, { target, permission, principal, host, type, pattern, resource }) =>
    checkAndChange(target ? "PUT" : "POST", target || path, {
      permission,
      principal: principalOf(principal.trim()),
      host,
      resource_type: type,
      pattern_type: type === "CLUSTER" ? "LITERAL" : pattern,
      resource,
      operations: checkedOperations(),
    }),
  createQuota(path, fields) {
    const { users, user = "", clients, client = "" } = fields;
    const entity = {
      user: user.trim(),
      default_user: String(users === "each"),
      client_id: client.trim(),
      default_client_id: String(clients === "each"),
    };
    // An empty field must not remove a limit that the same entity already has.
    const limits = Object.fromEntries(Object.entries(limitsOf(fields)).filter(([, value]) => value));
    return checkAndChange("PATCH", `${path}?${new URLSearchParams(entity)}`, { limits });
  },
  changeQuota: (_, fields) => change("PATCH", fields.target, { limits: limitsOf(fields) }),
};
