// An OpenID Connect provider on loopback: node provider.js PORT STATE_FILE REDIRECT_URI...
// The test changes STATE_FILE, which is read for each request: {"isDown": false, "accounts": {"LOGIN": {CLAIMS}}}.
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const [port, stateFile, ...redirectUris] = process.argv.slice(2);
const state = () => JSON.parse(readFileSync(stateFile, "utf8"));

const provider = new Provider(`http://localhost:${port}`, {
  clients: [
    { client_id: "korvet", client_secret: "client-secret", redirect_uris: redirectUris, grant_types: ["authorization_code", "refresh_token"] },
  ],
  claims: { email: ["email", "email_verified"], groups: ["groups"] },
  cookies: { keys: [randomUUID()] },
  jwks: { keys: [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })] },
  features: { devInteractions: { enabled: false } },
  pkce: { required: () => true },
  // A second use of a refresh token revokes the whole grant.
  rotateRefreshToken: true,
  findAccount(_, login) {
    const claims = state().accounts[login];
    return claims && { accountId: login, claims: () => ({ sub: login, ...claims }) };
  },
});

// The provider's own pages: a form that takes any login, and a consent that is always given.
provider.use(async (ctx, next) => {
  if (state().isDown) {
    ctx.status = 503;
    return;
  }
  if (!ctx.path.startsWith("/interaction/")) return next();

  const { prompt, params, session } = await provider.interactionDetails(ctx.req, ctx.res);
  if (prompt.name === "login" && ctx.method === "GET") {
    ctx.body = '<!doctype html><form id="provider" method="post"><input name="login"><button type="submit">Sign in</button></form>';
    return;
  }

  ctx.status = 303;
  ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, await answer(ctx, prompt, params, session)));
});

async function answer(ctx, prompt, params, session) {
  if (prompt.name === "login") {
    const accountId = new URLSearchParams(await text(ctx.req)).get("login");
    return state().accounts[accountId] ? { login: { accountId } } : { error: "access_denied", error_description: "no such <b>account</b>" };
  }

  const grant = new provider.Grant({ accountId: session.accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  return { consent: { grantId: await grant.save() } };
}

provider.listen(Number(port), "127.0.0.1", () => console.log("ready"));
