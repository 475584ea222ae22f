// The login page.
import { call, goTo, urlOf } from "./api.js";

/** The tab keeps the destination under this key during a single sign-on. A shared query can be too long for a cookie. */
const destinationKey = "korvet-after-login";

/** Returns the page that has sent the user here, or null. */
function destination() {
  const next = new URLSearchParams(location.search).get("next");
  if (next === null) return sessionStorage.getItem(destinationKey);
  // A browser keeps the fragment, which may hold a shared query, when it is redirected to the login page.
  const target = URL.parse(urlOf(next) + location.hash)?.href;
  return target?.startsWith(urlOf("/")) && !next.startsWith("//") ? target : null;
}

function enterConsole() {
  const target = destination() ?? urlOf("/");
  sessionStorage.removeItem(destinationKey);
  location.replace(target);
}

/**
 * @param {string} path
 * @param {Record<string, string>} fields
 */
export async function logIn(path, { user, password }) {
  await call("POST", path, { user, password });
  enterConsole();
}

document.getElementById("sign-on")?.addEventListener("click", () => {
  sessionStorage.setItem(destinationKey, destination() ?? urlOf("/"));
  goTo("/login/sso");
});

if (document.getElementById("signed-in")) enterConsole();
