// The JSON API of the node that served this page.

import { language, text } from './language.js';

const KeyPlace = 'xcron-key';

/** What the API refused, in its own words. */
export class ApiError extends Error {
  /** @param {number} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.code = code;
  }
}

/** The node did not answer: whether it did what it was asked is not known. */
export class NodeGone extends Error {
  constructor() {
    super(text.noAnswer);
  }
}

/** Kept for this tab only. */
export const key = {
  get: () => sessionStorage.getItem(KeyPlace),
  /** @param {string} value */
  set: value => sessionStorage.setItem(KeyPlace, value),
  forget: () => sessionStorage.removeItem(KeyPlace),
};

/** What the key's role may do; a page shows nothing that it may not. */
export const may = { write: false, admin: false };

/** Asks for the role. @throws {ApiError} Without a fitting key. */
export async function signIn() {
  const { role } = await get('whoami');
  may.admin = role === 'admin';
  may.write = role === 'write' || may.admin;
}

/**
 * @param {string} call Such as "listTasks".
 * @param {Record<string, string | number | null | undefined>} parameters Those without a value are left out.
 * @returns {Promise<any>} The answer's data.
 */
export function get(call, parameters = {}) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== null && value !== '');
  const query = new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
  return ask(`/xcron/${call}?${query}`, {});
}

/** @param {string} call @param {object} body @returns {Promise<any>} The answer's data. */
export function post(call, body) {
  return ask(`/xcron/${call}`, { method: 'POST', body: toJson(body) });
}

/** @param {string} path @param {RequestInit} request @returns {Promise<Response>} */
export async function send(path, request) {
  const headers = new Headers({ 'Accept-Language': language, 'Content-Type': 'application/json' });
  const known = key.get();
  if (known) headers.set('Authorization', `Bearer ${known}`);
  try {
    return await fetch(path, { ...request, headers, cache: 'no-store' });
  } catch {
    throw new NodeGone();
  }
}

/**
 * The console keeps a callback's body as text. It may hold an amount of money, and JavaScript would turn 19.90 into
 * 19.9, round long numbers and reorder keys.
 * @param {any} request @param {number} [indent]
 */
export function toJson(request, indent) {
  const body = request.callback?.body;
  if (!body) return JSON.stringify(request, null, indent);
  return JSON.stringify({ ...request, callback: { ...request.callback, body: 0 } }, null, indent)
    .replace(/("body": ?)0/, (_, name) => name + body);
}

/** @param {string} json A response with one task. @returns Its callback's body, as it is written there. */
function bodyIn(json) {
  const rest = json.slice(json.indexOf('"body":{') + '"body":'.length);
  let depth = 0;
  for (const { 0: token, index } of rest.matchAll(/"(?:[^"\\]|\\.)*"|[{}]/g)) {
    if (token === '{') depth++;
    if (token === '}' && --depth === 0) return rest.slice(0, index + 1);
  }
  return '';
}

/** @param {string} path @param {RequestInit} request */
async function ask(path, request) {
  const limit = /removePeer|testCallback|runFailed/.test(path) ? 120_000 : 15_000; // These wait for callbacks.
  const response = await send(path, { signal: AbortSignal.timeout(limit), ...request });
  const [json, answer] = await response.text().then(json => [json, JSON.parse(json)]).catch(() => {
    throw new NodeGone(); // a proxy's own page, or half an answer
  });
  if (answer.code !== 0) throw new ApiError(answer.code, answer.message);
  if (answer.data?.callback?.body) answer.data.callback.body = bodyIn(json);
  return answer.data;
}
