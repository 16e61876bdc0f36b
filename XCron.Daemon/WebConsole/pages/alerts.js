// Alerts: whom they reach, what goes on, and what was said last.

import { may, post, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { text, textOf, time } from '../core/language.js';
import { connection } from '../core/live.js';
import { redraw } from '../core/router.js';
import { drawCode } from '../parts/curl.js';
import { drawProblems } from '../parts/findings.js';
import { linkedLineOf } from '../parts/problems.js';
import { errorOf } from '../parts/runs.js';
import { words } from '../texts/alerts.js';

/** @typedef {{ status: 'running' | 'ok' | 'failed', error?: string | null, error_text?: string }} Test */

const Example = '[alerts]\nto = ["https://ops.example.com/hook"]';

/** @returns {import('../core/router.js').Page} */
export function open() {
  const alerts = new Question('listAlerts');

  // Unlike listAlerts, status also answers while the cluster has no majority.
  const status = new Question('status', 800);

  /** @type {Record<number, Test>} By place, from 1. */
  let tests = {};

  /** The revision of the addresses that were tested. It also covers their hidden parts. */
  let tested = '';

  /** @param {number} address */
  const test = async address => {
    const own = tests; // A result that comes after a change of the addresses is not shown.
    own[address] = { status: 'running' };
    redraw();
    try {
      [own[address]] = (await post('testAlert', { address })).results;
    } catch (failure) {
      own[address] = { status: 'failed', error: /** @type {Error} */ (failure).message };
    }
    redraw();
  };

  return {
    title: () => text.alerts.title,
    refresh: () => Promise.all([alerts.refresh(), status.refresh()]),
    isPolled: true,
    draw() {
      const { addresses, revision = '', messages = [] } = alerts.data ?? {};
      if (connection.isGone || tested !== revision) tests = {};
      tested = revision;
      return [
        h('header', { class: 'title' }, h('div', {},
          h('h1', {}, text.alerts.title),
          addresses?.length === 0 ? h('p', { class: 'error' }, words.nobody) : h('p', { class: 'quiet' }, words.what))),
        h('section', { key: 'open', class: 'open-problems' }, h('h2', {}, words.goesOn), drawOpen(status)),
        alerts.error && h('p', { class: 'error', role: 'alert' }, alerts.error),
        messages.length > 0 && drawSection(words.messages,
          h('ul', { class: connection.cutOff ? 'lines old' : 'lines' }, messages.map(drawMessage))),
        addresses && drawSection(words.addresses,
          addresses.length === 0 && drawCode(words.setUp, Example),
          h('ul', { class: 'lines' }, addresses.map((address, place) =>
            drawAddress(String(place), address, tests[place + 1], () => test(place + 1))))),
      ];
    },
  };
}

/** @param {Question<'status'>} status */
function drawOpen({ data, error, isCurrent }) {
  const causes = data?.problems.filter(found => !found.caused_by) ?? [];
  return [
    isCurrent && !connection.isGone ? data?.ok && h('p', { class: 'quiet' }, words.nothing)
      : h('p', { class: error ? 'error' : 'quiet' }, error || words.unknown),
    data && drawProblems(causes.map(found => linkedLineOf(data, found))),
  ];
}

/** @param {string} title @param {import('../core/elements.js').Content[]} content */
const drawSection = (title, ...content) =>
  h('div', { class: 'columns alerts' }, h('section', {}, h('h2', {}, title), content));

/** What became of a message. @param {string} status */
const drawOutcome = status => h('span', { class: `status ${status}` }, textOf(words.outcome, status));

/** @param {string} key @param {string} address @param {Test | undefined} test @param {() => void} send */
const drawAddress = (key, address, test, send) => h('li', { key },
  h('span', { class: 'name' }, address),
  test?.error && h('span', { class: 'error', title: errorOf(test) }, errorOf(test)),
  h('span', { class: 'end' },
    h('span', { 'aria-live': 'polite' }, test && drawOutcome(test.status)),
    may.write && h('button', { disabled: test?.status === 'running', onclick: send }, words.test)));

/** @param {Message} message */
const drawMessage = message => h('li', { key: `${message.time} ${message.address}`, class: 'message' },
  h('span', { class: 'name', title: message.title }, message.title),
  h('small', { class: 'narrow-only recipient' }, message.address),
  message.error && h('span', { class: 'error', title: errorOf(message) }, errorOf(message)),
  h('span', { class: 'end' },
    h('small', { class: 'wide-only' }, message.address), time(message.time), drawOutcome(message.status)));
