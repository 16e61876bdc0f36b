// Signs in at the provider of OpenID Connect, with the authorization code and PKCE (RFC 7636). The token stays in this
// tab. The first sign-in leaves the page and returns to it. When the token expires, a refresh token gets the next one.
// Without that, the person signs in again in another window, so that no form is lost.

import { key, RefreshPlace, send } from '../core/api.js';
import { h, render } from '../core/elements.js';
import { text } from '../core/language.js';
import { prefix } from '../core/paths.js';
import { reloadAfter } from '../core/router.js';
import { words } from '../texts/door.js';

/**
 * @typedef {object} Provider
 * @property {string} client_id
 * @property {string} scope
 * @property {string} audience
 * @property {string} issuer
 * @property {string | null} authorization_endpoint Null while the node cannot reach the provider.
 * @property {string} token_endpoint
 */

/** @typedef {{ provider: Provider, state: string, verifier: string, url: string, page: string }} Attempt */

const AttemptPlace = 'xcron-sign-in';
const InWindow = 'xcron-window-';
const Channel = 'xcron-sign-in';
const NoKey = 1060;

/** Characters. Every common server and proxy takes a shorter one. */
const LongToken = 4000;
const redirect_uri = `${location.origin}${prefix}/`;

/** Why the sign-in that has just returned has failed, or empty. */
export const outcome = { problem: '' };

/** @returns {Promise<Provider | null>} Null if people do not sign in here. */
export async function findProvider() {
  const provider = await (await send('/console/sign-in', {})).json().catch(() => ({}));
  return provider.client_id ? provider : null;
}

/** Leaves this page for that of the provider. */
export async function begin() {
  const attempt = await prepare('xcron-');
  sessionStorage.setItem(AttemptPlace, JSON.stringify(attempt));
  location.assign(attempt.url);
}

/** Takes the provider's answer from the address of this page, and puts back the page on which the sign-in began. */
export async function finish() {
  const answer = location.search;
  history.replaceState(null, '', redirect_uri);
  if (new URLSearchParams(answer).get('state')?.startsWith(InWindow)) {
    new BroadcastChannel(Channel).postMessage(answer);
    render(document.body, h('p', { class: 'door' }, words.closeWindow));
    close();
    await new Promise(() => {}); // If the browser keeps this window open, it stays as it is.
  }

  /** @type {Attempt | null} */
  const attempt = JSON.parse(sessionStorage.getItem(AttemptPlace) ?? 'null');
  sessionStorage.removeItem(AttemptPlace);
  if (attempt) history.replaceState(null, '', attempt.page);
  await redeem(attempt, answer).catch(failure => { outcome.problem = failure.message; });
}

/** @type {Promise<void> | null} */
let renewal = null;

/** Ends when there is a new token. All calls that were refused wait for the same one. */
export async function renew() {
  // A refused token has been forgotten, so this one is newer than the refusal.
  if (!renewal && key.get()) return;
  await (renewal ??= refresh().catch(askToRenew).finally(() => { renewal = null; }));
}

async function refresh() {
  const [provider, refresh_token] = [await findProvider(), sessionStorage.getItem(RefreshPlace)];
  if (!provider?.token_endpoint || !refresh_token) throw new Error(words.expired);
  await getToken(provider, { grant_type: 'refresh_token', refresh_token });
}

async function askToRenew() {
  const dialog = document.createElement('dialog');
  const channel = new BroadcastChannel(Channel);
  /** @type {Attempt | null} */
  let attempt = null;

  const open = async () => {
    draw('');
    attempt = await prepare(InWindow);
    if (!window.open(attempt.url, 'xcron-sign-in', 'popup,width=520,height=680')) throw new Error(words.noWindow);
  };
  const draw = (/** @type {string} */ problem) => render(dialog, h('form', { method: 'dialog' },
    h('h2', { id: 'renewal' }, words.expired),
    h('p', {}, words.nothingLost),
    problem && h('p', { class: 'error', role: 'alert' }, problem),
    h('div', { class: 'buttons' },
      h('button', { type: 'button', onclick: signOut }, text.signOut),
      h('button', { type: 'button', class: 'primary', autofocus: true, onclick: () => open().catch(show) },
        words.signInAgain))));
  const signOut = () => reloadAfter(() => key.forget());
  const show = (/** @type {Error} */ failure) => draw(failure.message);

  draw('');
  dialog.setAttribute('aria-labelledby', 'renewal');
  dialog.onclose = () => dialog.isConnected && dialog.showModal(); // Nothing works without a token.
  document.documentElement.append(dialog);
  dialog.showModal();
  await new Promise(resolve => {
    channel.onmessage = ({ data }) => {
      if (new URLSearchParams(data).get('state') === attempt?.state) redeem(attempt, data).then(resolve, show);
    };
  });
  channel.close();
  dialog.remove();
}

/** @param {string} kind The beginning of the state. @returns {Promise<Attempt>} */
async function prepare(kind) {
  if (!crypto.subtle) throw new Error(words.needsHttps);
  const provider = await findProvider();
  if (!provider?.authorization_endpoint) throw new Error(words.noProvider);
  const [state, verifier] = [kind + randomText(), randomText()];
  const challenge = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(verifier));
  const url = new URL(provider.authorization_endpoint);
  Object.entries({
    response_type: 'code', client_id: provider.client_id, scope: provider.scope, redirect_uri, state,
    code_challenge: base64Url(new Uint8Array(challenge)), code_challenge_method: 'S256',
  }).forEach(([name, value]) => url.searchParams.set(name, value));

  // Without this, Auth0 makes an opaque token. It refuses the client itself as an audience.
  if (provider.audience !== provider.client_id) url.searchParams.set('audience', provider.audience);
  return { provider, state, verifier, url: url.href, page: location.href };
}

/** Exchanges the code for a token. @param {Attempt | null} attempt @param {string} query */
async function redeem(attempt, query) {
  const answer = new URLSearchParams(query);
  if (!attempt || answer.get('state') !== attempt.state) throw new Error(words.notOurs);
  const { provider, verifier } = attempt;
  if ((answer.get('iss') ?? provider.issuer) !== provider.issuer) throw new Error(words.notOurs);
  if (answer.has('error')) throw new Error(words.refused(answer.get('error_description') ?? `${answer.get('error')}`));
  sessionStorage.removeItem(RefreshPlace);
  const code = `${answer.get('code')}`;
  await getToken(provider, { grant_type: 'authorization_code', code, redirect_uri, code_verifier: verifier });
}

/** Keeps the token if the node accepts it. @param {Provider} provider @param {Record<string, string>} grant */
async function getToken(provider, grant) {
  const body = new URLSearchParams({ ...grant, client_id: provider.client_id });
  const request = { method: 'POST', body, signal: AbortSignal.timeout(15_000) };
  const tokens = await fetch(provider.token_endpoint, request).then(response => response.json()).catch(() => {
    throw new Error(words.noToken(location.origin));
  });
  if (tokens.error) throw new Error(words.refused(tokens.error_description ?? tokens.error));
  if (tokens.refresh_token) sessionStorage.setItem(RefreshPlace, tokens.refresh_token);

  // Some providers make access tokens that only they can read. The audience is then that of the ID token.
  key.set([tokens.access_token, tokens.id_token].find(one => isFor(provider.audience, one)) ?? tokens.access_token);
  const size = String(key.get()).length;
  const check = await send('/xcron/whoami', {}).then(response => response.json()).catch(() => null);
  if (check?.code === NoKey) throw new Error(check.message);

  // A server or proxy refuses a long header with a page of its own, or ends the connection.
  if (check?.uuid || size < LongToken) return;
  key.forget();
  throw new Error(words.tooLong(Math.round(size / 1024)));
}

/** The node checks the token. This only chooses one. @param {string} audience @param {string} token */
function isFor(audience, token) {
  try {
    const claims = JSON.parse(atob(token.split('.')[1].replaceAll('-', '+').replaceAll('_', '/')));
    return [claims.aud].flat().includes(audience);
  } catch {
    return false;
  }
}

const randomText = () => base64Url(crypto.getRandomValues(new Uint8Array(32)));

/** @param {Uint8Array} bytes */
const base64Url = bytes =>
  btoa(String.fromCharCode(...bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
