// The runs of several tasks as a table.

import { h } from '../core/elements.js';
import { dateAndClock, text, time } from '../core/language.js';
import { words } from '../texts/run-table.js';
import { drawFacts, drawRowStatus, isAct, keyOf, timeOfRow } from './history.js';
import { drawLength, drawNextAttempt, uniqueNameOf } from './runs.js';

/** @param {(PastRun | Run)[]} runs @param {number} [since] Where the chosen time begins. */
export const drawRunTable = (runs, since = 0) => h('table', { id: 'all-runs' },
  h('thead', {}, h('tr', {},
    Object.entries(words.columns).map(([column, title]) => h('th', { class: column, scope: 'col' }, title)))),
  h('tbody', {}, runs.map(run => drawRun(/** @type {PastRun & Run} */ (run), since))));

/** @param {PastRun & Run} run @param {number} since */
function drawRun(run, since) {
  const when = time(timeOfRow(run), dateAndClock);
  const name = uniqueNameOf(run);
  const attempt = !isAct(run) && run.attempt > 0 && run.attempt;

  // The end explains why a run from before the chosen time is listed.
  const reachesIntoRange = run.end_time && Number(timeOfRow(run)) < since;
  const end = reachesIntoRange && [words.ended, time(run.end_time, dateAndClock)];
  return h('tr', { key: keyOf(run) },
    h('td', { class: 'time' }, run.run_id ? h('a', { class: 'link', href: `/runs/${run.run_id}` }, when) : when),
    h('td', { class: 'task' }, h('a', { class: 'name', href: `/tasks/${run.task_id}`, title: name }, name)),
    h('td', { class: 'state' }, drawRowStatus(run)),
    h('td', { class: 'result quiet' }, drawFacts(run, end), drawNextAttempt(run)),
    h('td', { class: 'attempt quiet' }, attempt && [
      h('span', { class: 'wide-only' }, attempt), h('span', { class: 'narrow-only' }, text.task.attempt(attempt)),
    ]),
    h('td', { class: 'duration quiet' }, !isAct(run) && drawLength(run)));
}
