// Alerts: whom they reach, what goes on, and what was said last.

import { may, post, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text, textOf, time } from '../core/language.js';
import { redraw } from '../core/router.js';
import { drawCode } from '../parts/curl.js';
import { linkTo } from '../parts/runs.js';
import { words } from '../texts/alerts.js';

/** @typedef {{ status: 'running' | 'ok' | 'failed', error?: string | null }} Test */

const Example = '[alerts]\nto = ["https://ops.example.com/hook"]';

/** @returns {import('../core/router.js').Page} */
export function open() {
  const alerts = new Question('listAlerts');
  /** @type {Record<number, Test>} By place, from 1. */
  const tests = {};

  /** @param {number} address */
  const test = async address => {
    tests[address] = { status: 'running' };
    redraw();
    try {
      [tests[address]] = (await post('testAlert', { address })).results;
    } catch (failure) {
      tests[address] = { status: 'failed', error: /** @type {Error} */ (failure).message };
    }
    redraw();
  };

  return {
    title: () => text.alerts.title,
    refresh: () => alerts.refresh(),
    isPolled: true,
    draw() {
      if (!alerts.data) return h('p', { class: 'error' }, alerts.error);
      const { addresses, incidents, more, messages } = alerts.data;
      return [
        h('header', { class: 'title' }, h('div', {},
          h('h1', {}, text.alerts.title),
          addresses.length > 0 ? h('p', { class: 'quiet' }, words.what) : h('p', { class: 'error' }, words.nobody))),
        drawSection(words.goesOn,
          incidents.length === 0 && h('p', { class: 'quiet' }, words.nothing),
          h('ul', { class: 'lines' }, groupsOf(incidents).map(same => same.length > 1 ? drawFamily(same)
            : drawIncident(same[0]))),
          more > 0 && h('p', { class: 'quiet' }, text.others(number(more)))),
        messages.length > 0 && drawSection(words.messages, h('ul', { class: 'lines' }, messages.map(drawMessage))),
        drawSection(words.addresses,
          addresses.length === 0 && drawCode(words.setUp, Example),
          h('ul', { class: 'lines' }, addresses.map((address, place) =>
            drawAddress(String(place), address, tests[place + 1], () => test(place + 1))))),
      ];
    },
  };
}

/** @param {string} title @param {import('../core/elements.js').Content[]} content */
const drawSection = (title, ...content) =>
  h('div', { class: 'columns alerts' }, h('section', {}, h('h2', {}, title), content));

/** What became of a message. @param {string} status */
const drawOutcome = status => h('span', { class: `status ${status}` }, textOf(words.outcome, status));

/** @param {string} key @param {string} address @param {Test | undefined} test @param {() => void} send */
const drawAddress = (key, address, test, send) => h('li', { key },
  h('span', { class: 'name' }, address),
  test?.error && h('span', { class: 'error', title: test.error }, test.error),
  h('span', { class: 'end' },
    h('span', { 'aria-live': 'polite' }, test && drawOutcome(test.status)),
    may.write && h('button', { disabled: test?.status === 'running', onclick: send }, words.test)));

/** @param {Message} message */
const drawMessage = ({ time: sent, address, title, status, error }) => h('li', { key: `${sent} ${address}` },
  h('span', { class: 'name', title }, title),
  error && h('span', { class: 'error', title: error }, error),
  h('span', { class: 'end' },
    h('small', { class: 'wide-only' }, address), time(sent), drawOutcome(status)));

/** @param {Incident[]} incidents */
const groupsOf = incidents => [...Map.groupBy(incidents, one => one.match ?? one.family ?? one).values()];

/** @param {Incident[]} incidents Of one family, newest first. */
function drawFamily(incidents) {
  const [{ detail, detail_text }] = incidents;
  const family = incidents[0].match ?? incidents[0].family;
  return h('li', { key: `family ${family}` },
    h('a', { class: 'name', href: '/failures' }, family),
    h('span', { class: 'error' }, text.families.failing(number(incidents.length)), detail_text ?? detail),
    h('span', { class: 'end' }, h('small', {}, text.alerts.since, time(incidents.at(-1)?.since))));
}

/** The node writes the times of outstanding runs in the zone of their task. @param {string} detail */
const drawTimes = detail => detail.split(/(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d [+-]\d\d:\d\d)/).map((part, place) =>
  place % 2 > 0 ? time(Date.parse(part.replace(' ', 'T').replace(' ', '')) / 1000) : part);

/** @param {Incident} incident */
function drawIncident(incident) {
  const { kind, name, title, since, task_id: task, failed_runs: runs, outstanding } = incident;
  const detail = incident.detail_text ?? incident.detail;
  const subject = name ?? task ?? '';
  const what = outstanding ? text.outstandingRuns(number(outstanding)) : textOf(words.kinds, kind);
  const href = kind === 'calendar_ending' && `/calendars?name=${encodeURIComponent(subject)}`;
  return h('li', { key: `${kind} ${task ?? name}` },
    task ? linkTo({ task_id: task, name: subject, title }) : h(href ? 'a' : 'span', { class: 'name', href }, subject),
    h('span', { class: 'error', title: detail }, kind === 'task_failing' && detail
      ? detail : [what, detail && [text.colon, drawTimes(detail)]]),
    h('span', { class: 'end' }, h('small', {},
      runs !== undefined && h('span', { class: 'wide-only' }, words.runs(number(runs))),
      text.alerts.since, time(since))));
}
