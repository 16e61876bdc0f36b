// The runs of several tasks as a table.

import { h } from '../core/elements.js';
import { dateAndClock, text, time } from '../core/language.js';
import { words } from '../texts/run-table.js';
import { drawFacts, drawRowStatus, isAct, keyOf, timeOfRow } from './history.js';
import { drawLength, drawNextAttempt, uniqueNameOf } from './runs.js';

/** Seconds after its time. A run that starts later than this also shows its start. */
const LateAfter = 5;

/** @param {(PastRun | Run)[]} runs @param {number} [since] Where the chosen time begins. */
export function drawRunTable(runs, since = 0) {
  return h('table', { id: 'all-runs' },
    h('thead', {}, h('tr', {},
      Object.entries(words.columns).map(([column, title]) => h('th', { class: column, scope: 'col' }, title)))),
    h('tbody', {}, runs.map(run => drawRun(/** @type {PastRun & Run} */ (run), since))));
}

/** @param {PastRun & Run} run @param {number} since */
function drawRun(run, since) {
  const when = time(timeOfRow(run), dateAndClock);
  const name = uniqueNameOf(run);
  const attempt = !isAct(run) && run.attempt > 0 && run.attempt;

  // Rows are in the order of their ends. So the end explains why an earlier run is listed, and why it stands here.
  const isBeforeRange = Number(timeOfRow(run)) < since;
  const wasRetried = Number(attempt) > 1;
  const end = run.end_time && (isBeforeRange || wasRetried) && [words.ended, time(run.end_time, dateAndClock)];
  const isLate = !wasRetried && Number(run.start_time) - Number(run.scheduled_time) > LateAfter;
  return h('tr', { key: keyOf(run) },
    h('td', { class: 'time' }, run.run_id ? h('a', { class: 'link', href: `/runs/${run.run_id}` }, when) : when),
    h('td', { class: 'task' }, h('a', { class: 'name', href: `/tasks/${run.task_id}`, title: name }, name)),
    h('td', { class: 'state' }, drawRowStatus(run)),
    h('td', { class: 'result quiet' },
      drawFacts(run, end || isLate && [words.started, time(run.start_time, dateAndClock)]),
      drawNextAttempt(run)),
    h('td', { class: 'attempt quiet' }, attempt && [
      h('span', { class: 'wide-only' }, attempt), h('span', { class: 'narrow-only' }, text.task.attempt(attempt)),
    ]),
    h('td', { class: 'duration quiet' }, !isAct(run) && drawLength(run)));
}
