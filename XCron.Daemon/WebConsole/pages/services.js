// Services: how each endpoint responds, and whether xcron holds runs back for it.

import { Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { duration, number, text, textOf, time } from '../core/language.js';
import { holdStill } from '../core/router.js';
import { addressOf, errorOf } from '../parts/runs.js';
import { words } from '../texts/services.js';

/** Those that need a look come first. */
const Colours = { backing_off: 'failed', catching_up: 'late', failing: 'failed', healthy: 'ok' };

await loadStyles(new URL('services.css', import.meta.url));

/** @returns {import('../core/router.js').Page} */
export function open() {
  const targets = new Question('targets', 1000);
  const rankOf = (/** @type {Endpoint} */ one) => Object.keys(Colours).indexOf(one.state);
  return {
    title: () => text.services.title,
    refresh: () => targets.refresh(),
    isPolled: true,
    draw() {
      const all = targets.data?.endpoints
        .toSorted((one, other) => rankOf(one) - rankOf(other) || one.endpoint.localeCompare(other.endpoint));
      const rows = holdStill('services', all ?? [], one => `${one.endpoint} ${one.state}`);
      return [
        h('header', { class: 'title' },
          h('div', {}, h('h1', {}, text.services.title), h('p', { class: 'quiet' }, words.scope))),
        targets.error && h('p', { class: 'error', role: 'alert' }, targets.error),
        all?.length === 0 && h('p', { class: 'nothing' }, words.none),
        rows.length > 0 && h('table', { id: 'services' },
          h('thead', {}, h('tr', {}, h('th', {}, words.endpoint), h('th', {}, words.state),
            words.figures.map(label => h('th', { class: 'wide-only' }, label)))),
          h('tbody', {}, rows.map(drawRow))),
      ];
    },
  };
}

/** @param {Endpoint} one */
function drawRow(one) {
  const { endpoint, state, waiting, rate, requests, failed, p50, p99 } = one;
  const figures = [
    waiting > 0 && number(waiting),
    number(Math.round(rate * 60)),
    requests > 0 && words.share(number(failed), number(requests)),
    p50 !== null && duration(p50),
    p99 !== null && duration(p99),
    time(one.last_time),
  ];
  return h('tr', { key: endpoint },
    h('td', {},
      h('a', { class: 'name', href: `/tasks?q=${encodeURIComponent(endpoint.split('*')[0])}` }, addressOf(one)),
      state !== 'healthy' && h('p', { class: 'error' }, errorOf(one)),
      h('p', { class: 'quiet narrow-only' }, figures.map((figure, place) =>
        figure && h('span', {}, words.figures[place], text.colon, figure)))),
    h('td', { class: `status ${textOf(Colours, state)}` }, textOf(words.states, state)),
    figures.map(figure => h('td', { class: 'wide-only' }, figure || '–')));
}
