// A question to the API that a page asks again and again.

import { ApiError, get } from './api.js';
import { redraw } from './router.js';

/** Milliseconds. A question that took 10 ms more than the quickest is asked again after a second. */
const RestForWork = 100;
const LongestRest = 30_000;

/**
 * What a page shows of one call: its last answer, and why there is no newer one.
 * @template {keyof Answers} Call
 */
export class Question {
  /** The shortest time that any answer took. More than that is the server's work. */
  static #quickest = Infinity;

  /** @type {Answers[Call] | null} */
  data = null;
  error = '';
  #asked = 0;
  #restsUntil = 0;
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
   * Never fails. A late answer to an older question is ignored. @param {Parameters<typeof get>[1]} [parameters]
   * @param {() => void} [show] Called for every answer, including unfinished ones.
   */
  async ask(parameters = {}, show = redraw) {
    await this.#learn(parameters, show);
    redraw();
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
   * @param {Parameters<typeof get>[1]} [parameters]
   */
  async refresh(parameters = {}) {
    if (!this.isAnswered) await this.ask(parameters);
    else if (this.goodFor === 0 || performance.now() >= this.#restsUntil) await this.#learn(parameters);
  }

  /** @param {Record<string, any>} parameters @param {() => void} [show] Without it, only the last answer counts. */
  async #learn(parameters, show) {
    const turn = ++this.#asked;
    const began = performance.now();
    this.#restsUntil = Infinity;
    try {
      let data;
      for await (data of this.answers(parameters)) {
        if (turn !== this.#asked) return;
        if (!show) continue;
        this.data = data;
        show();
      }
      Object.assign(this, { data, error: '' });
    } catch (failure) {
      // If the node is gone, the frame says so.
      if (turn === this.#asked && failure instanceof ApiError) this.error = failure.message;
    }
    const ended = performance.now();
    Question.#quickest = Math.min(Question.#quickest, ended - began);
    const isUnfinished = this.error || this.data && 'complete' in this.data;

    // One slow answer may have waited for an election.
    const rest = isUnfinished ? 0 : RestForWork * (Math.min(ended - began, this.#took) - Question.#quickest);
    this.#took = ended - began;
    this.#restsUntil = began + Math.min(LongestRest, Math.max(this.goodFor, rest));
  }
}
