// The JSON API of the node that served this page, and the questions that a page asks it again and again.

import { fromJson, toJson } from './exact-json.js';
import { language, text } from './language.js';
import { prefix } from './paths.js';
import { greyer, redraw, waitFor } from './router.js';
import { zone } from './zones.js';

const KeyPlace = 'xcron-key';
export const RefreshPlace = 'xcron-refresh';

/** One host can serve several clusters, each under its own path. */
const RememberedPlace = KeyPlace + prefix;

/** What the API refused. */
export class ApiError extends Error {
  /** @param {any} envelope Some refusals have details as their data. @param {number} status That of HTTP. */
  constructor({ code, message, data, reason = '', field = '', form_message = message }, status) {
    super(message);

    /** It says nothing about what was asked, such as that a task is gone. The node cannot answer now. */
    this.isOfNode = status === 429 || status >= 500;
    this.code = code;
    this.data = data;
    this.reason = reason;
    this.field = field;
    this.formMessage = form_message;
  }
}

/** The node did not answer: whether it did what it was asked is not known. */
export class NodeGone extends Error {
  constructor() {
    super(text.noAnswer);
  }
}

/** Kept for this tab only, unless the person has chosen to be remembered. */
export const key = {
  get: () => sessionStorage.getItem(KeyPlace) ?? localStorage.getItem(RememberedPlace),
  /** @param {string} value */
  set: value => sessionStorage.setItem(KeyPlace, value),

  /** Moves the key of this tab to the device. */
  remember() {
    localStorage.setItem(RememberedPlace, String(key.get()));
    sessionStorage.removeItem(KeyPlace);
  },

  /** @param {string} [only] A key that was refused. Another tab may have remembered a valid one. */
  forget(only) {
    if (!only) sessionStorage.removeItem(RefreshPlace);
    if (!only || only === sessionStorage.getItem(KeyPlace)) sessionStorage.removeItem(KeyPlace);
    if (!only || only === localStorage.getItem(RememberedPlace)) localStorage.removeItem(RememberedPlace);
  },
};

// The tabs that use the remembered key sign in and out together.
addEventListener('storage', event => {
  if (event.key === RememberedPlace && !sessionStorage.getItem(KeyPlace)) location.reload();
});

/** Milliseconds for which a long call may show no progress. */
const LongWait = 120_000;

/** What the key may do; a page shows nothing that it may not. `names`: the prefix that it is limited to, or empty. */
export const may = { operate: false, write: false, admin: false, changeCalendars: false, names: '' };

/**
 * The name in the token, or empty for a key. `renew` signs in again without leaving the page. app.js sets it.
 * @type {{ name: string, renew: () => Promise<unknown> }}
 */
export const person = { name: '', renew: () => Promise.reject(new Error('Nothing can sign in again.')) };

/** Asks for the role. @returns {Promise<Answers['whoami']>} @throws {ApiError} Without a fitting key. */
export async function signIn() {
  const answer = await get('whoami');
  const { role, name = '', prefix: names = '' } = answer;
  person.name = name;
  may.admin = role === 'admin';
  may.write = role === 'write' || may.admin;
  may.operate = role === 'operate' || may.write;
  may.changeCalendars = may.write && !names;
  may.names = names;
  return answer;
}

/**
 * @param {string} call Such as "listTasks".
 * @param {Record<string, string | string[] | number | null | undefined>} parameters Empty ones are left out.
 * @returns {Promise<any>} The answer's data.
 */
export function get(call, parameters = {}) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== null && value !== '');
  const query = new URLSearchParams(given.flatMap(([name, value]) => [value].flat().map(one => [name, String(one)])));
  return ask(`/xcron/${call}?${query}`, {});
}

/** @param {string} call @param {object} body @returns {Promise<any>} The answer's data. */
export function post(call, body) {
  return ask(`/xcron/${call}`, { method: 'POST', body: toJson(body) });
}

/**
 * Posts a call that can go through millions of tasks. It gives up only when the call has stopped moving on.
 * @param {string} call @param {object} body @param {(tasks: number) => void} report Gets the progress each second.
 * @returns {Promise<any>} The answer's data.
 */
export async function postLong(call, body, report) {
  const id = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const end = new AbortController();
  let last = { tasks: 0, at: performance.now() };
  const asking = setInterval(async () => {
    const { tasks } = await get('queryProgress', { id }).catch(() => ({}));
    if (end.signal.aborted) return;
    if (tasks > last.tasks) {
      last = { tasks, at: performance.now() };
      report(tasks);
    } else if (performance.now() - last.at > LongWait) {
      end.abort();
    }
  }, 1000);
  try {
    const headers = { 'Progress-Id': id };
    return await ask(`/xcron/${call}`, { method: 'POST', body: toJson(body), headers, signal: end.signal });
  } finally {
    clearInterval(asking);
    end.abort();
  }
}

/** @param {string} path @param {RequestInit} request @returns {Promise<Response>} */
export async function send(path, request) {
  const headers = new Headers({ 'Accept-Language': language, 'Time-Zone': zone(), 'Content-Type': 'application/json' });
  new Headers(request.headers).forEach((value, name) => headers.set(name, value));
  const known = key.get();
  if (known) headers.set('Authorization', `Bearer ${known}`);
  try {
    const response = await fetch(prefix + path, { ...request, headers, cache: 'no-store' });
    if (known && response.status === 401) key.forget(known);
    return response;
  } catch {
    throw new NodeGone();
  }
}

/** Whether an answer has sentences that may speak to programs. @param {any} data */
const hasTexts = data => Boolean(data?.warnings || data?.errors?.length || data?.preview);

/** @param {string} path @param {RequestInit} request @returns {Promise<any>} */
async function ask(path, request) {
  const limit = /removePeer|test[CA]|changeTasks/.test(path) ? LongWait : 15_000; // These wait for others.
  const response = await send(path, { signal: AbortSignal.timeout(limit), ...request });
  if (response.status === 401 && person.name) return person.renew().then(() => ask(path, request));
  const answer = await response.text().then(fromJson).catch(() => {
    throw new NodeGone(); // a proxy's own page, or half an answer
  });
  if (answer.code !== 0 || request.method === 'POST' && hasTexts(answer.data)) {
    await import('./refusals.js').then(part => part.reword(answer), () => {});
  }
  if (answer.code !== 0) throw new ApiError(answer, response.status);
  return answer.data;
}

/** Milliseconds. A question that took 10 ms more than the quickest is asked again after a second. */
const RestForWork = 100;
const LongestRest = 30_000;

/**
 * What a page shows of one call: its last answer, or why there is none. If the node cannot renew an answer, the page
 * keeps it, and the frame greys the page and says why.
 * @template {keyof Answers} Call
 */
export class Question {
  /** The shortest time that any answer took. More than that is the server's work. */
  static #quickest = Infinity;

  /** Answers to questions that began before this time are no longer good. */
  static #expiredAt = -Infinity;

  static expireAll() {
    Question.#expiredAt = performance.now();
  }

  /** @type {Answers[Call] | null} */
  data = null;
  error = '';
  /** @type {ApiError | undefined} All that came with the error. */
  refusal;
  /** Whether the latest request got its answer. Only then may a page say that there is nothing. */
  isCurrent = false;
  /** @type {string | undefined} Why the node could not renew the answer. Empty if it has not responded. */
  #whyOld;
  #asked = 0;
  #restsUntil = 0;
  #began = 0;
  #took = 0;

  /**
   * @param {Call} call
   * @param {number} [goodFor] Milliseconds for which an answer is good, at least. 0: ask with each refresh.
   */
  constructor(call, goodFor = 0) {
    this.call = call;
    this.goodFor = goodFor;
  }

  /** Whether there is anything to show. */
  get isAnswered() {
    return this.data !== null || this.error !== '';
  }

  /**
   * Never fails. A late answer to an older question is ignored. @param {Record<string, any>} [parameters]
   * @param {() => void} [show] Called for every answer, including unfinished ones.
   */
  async ask(parameters = {}, show = redraw) {
    await waitFor(this.#learn(parameters, show));
  }

  /**
   * Yields the answer. A question that needs several calls first yields unfinished ones.
   * @param {Record<string, any>} parameters @returns {AsyncGenerator<any>}
   */
  async *answers(parameters) {
    yield get(this.call, parameters);
  }

  /**
   * Asks again for what is already shown. The router draws when all of the page is refreshed. A slow answer is
   * good for longer, so that open pages do not slow down the runs.
   * @param {Record<string, any>} [parameters]
   */
  async refresh(parameters = {}) {
    const isDue = performance.now() >= this.#restsUntil || this.#began < Question.#expiredAt;
    if (!this.isAnswered) await this.ask(parameters);
    else if (this.goodFor === 0 || isDue) await this.#learn(parameters);
    else if (this.#whyOld !== undefined) greyer()(this.#whyOld);
  }

  /** @param {Record<string, any>} parameters @param {() => void} [show] Without it, only the last answer counts. */
  async #learn(parameters, show) {
    const turn = ++this.#asked;
    const began = this.#began = performance.now();
    const grey = greyer();
    this.#restsUntil = Infinity;
    try {
      let data;
      for await (data of this.answers(parameters)) {
        if (turn !== this.#asked) return;
        if (!show) continue;
        Object.assign(this, { data, isCurrent: true });
        show();
      }
      Object.assign(this, { data, error: '', refusal: undefined, isCurrent: true });
      this.#whyOld = undefined;
    } catch (failure) {
      if (turn === this.#asked) this.#fail(failure);
      if (turn === this.#asked && this.#whyOld !== undefined) grey(this.#whyOld);
    }
    const ended = performance.now();
    Question.#quickest = Math.min(Question.#quickest, ended - began);
    const isUnfinished = !this.isCurrent || this.call === 'listTasks' && this.data && 'complete' in this.data;

    // One slow answer may have waited for an election.
    const rest = isUnfinished ? 0 : RestForWork * (Math.min(ended - began, this.#took) - Question.#quickest);
    this.#took = ended - began;
    this.#restsUntil = began + Math.min(LongestRest, Math.max(this.goodFor, rest));
  }

  /** @param {unknown} failure */
  #fail(failure) {
    const refusal = failure instanceof ApiError ? failure : undefined;

    // That a task is gone is an answer too.
    const hasAnswer = this.data !== null || this.refusal?.isOfNode === false;
    const keepsData = hasAnswer && (refusal?.isOfNode ?? true);
    this.isCurrent = false;
    this.#whyOld = keepsData ? refusal?.message ?? '' : undefined;
    if (refusal && !keepsData) Object.assign(this, { error: refusal.message, refusal });
  }
}
