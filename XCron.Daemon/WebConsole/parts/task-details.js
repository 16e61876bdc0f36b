// What stands beside the runs of a task: its next times, its settings, and the request that creates it.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, exactDuration, now, number, text, time } from '../core/language.js';
import { fromWallTime, readerZone, zone } from '../core/zones.js';
import { words } from '../texts/task-details.js';
import { drawCurl } from './curl.js';
import { retry } from './on-demand.js';
import { isManual } from './runs.js';
import { requestOf, valuesOf } from './task-request.js';

const Repeating = 1;
const TimesShown = 3;

export class Details {
  /** Whether a time to make up for is typed, and not sent yet. */
  hasDraft = false;

  #times = new Question('listRuns', 5000);

  /** @param {Task | null} task @param {'ask' | 'refresh'} how */
  async load(task, how) {
    if (task?.type !== Repeating) return;
    await this.#times[how]({ task_id: task.task_id, status: 'due', since: Math.floor(now()), limit: TimesShown });
  }

  /** @param {Task} task */
  draw(task) {
    const isRepeating = task.type === Repeating;
    if (isRepeating && !this.#times.isAnswered) return null;
    return h('aside', {},
      isRepeating && task.next_run_time && drawTimes(this.#times),
      drawFacts(task),
      isRepeating && !isManual(task) && may.write && drawMakeUp(task, this),
      drawCurl(words.request, 'createTask', requestOf(valuesOf(task), task)));
  }
}

/** @param {Task} task @param {Details} details */
const drawMakeUp = (task, details) => h('details', { key: 'make-up' }, h('summary', {}, words.makeUp), h('form', {
  class: 'buttons',
  oninput: (/** @type {any} */ event) => { details.hasDraft = event.target.value !== ''; },
  onsubmit(/** @type {any} */ event) {
    event.preventDefault();
    details.hasDraft = false;
    return retry(task, { scheduled_time: String(fromWallTime(event.target[0].value)) });
  },
}, h('small', {}, zone()), h('input', {
  type: 'datetime-local', step: 1, required: true, max: '9999-12-31T23:59', 'aria-label': words.makeUp,
}), h('button', {}, text.send.makeUp)));

/** On the task's clock, and on the reader's where that is another one. @param {Question<'listRuns'>} times */
function drawTimes({ data, error }) {
  const shown = data?.runs.map(run => Number(run.scheduled_time)) ?? [];
  const isForeign = shown.some(unix => dateAndClock(unix, readerZone()) !== dateAndClock(unix));
  return (error || shown.length > 0) && h('section', { key: 'times' },
    h('h2', {}, words.times),
    error && h('p', { class: 'error' }, error),
    h('table', { class: 'times' },
      isForeign && h('thead', {}, h('tr', {}, h('th', {}, zone()), h('th', {}, readerZone()))),
      h('tbody', {}, shown.map(unix => h('tr', {},
        h('td', {}, time(unix, dateAndClock)),
        isForeign && h('td', { class: 'quiet' }, dateAndClock(unix, readerZone())))))));
}

/** @param {Task} task */
function drawFacts(task) {
  /** @type {[string, import('../core/elements.js').Content][]} */
  const facts = [
    [words.schedule, task.type === Repeating
      && [h('code', {}, task.format), !task.predecessor && [' ', task.timezone]]],
    [words.startAt, time(task.start_at, dateAndClock)],
    [words.endAt, time(task.end_at, dateAndClock)],
    [words.maxRuns, task.max_runs && number(task.max_runs)],
    [words.deadline, task.deadline && exactDuration(task.deadline)],
    [words.jitter, task.jitter && exactDuration(task.jitter)],
    [words.calendar, task.calendar
      && h('a', { class: 'name', href: `/calendars?name=${encodeURIComponent(task.calendar)}` }, task.calendar)],
    [words.queue, task.queue && h('a', { class: 'name', href: '/queues' }, task.queue)],
    [words.doneWithin, task.done_within ? exactDuration(task.done_within) : task.watched && words.inherited],
    [words.mustSucceed, task.in_order ? words.inOrder : task.only_latest && words.onlyLatest],
    [words.needs, task.needs?.join(', ')],
    [words.dismissedUntil, time(task.dismissed_until, dateAndClock)],
    [words.timeout, exactDuration(task.callback.timeout)],
    [words.attempts, task.retry.max_attempts],
    [words.retryFor, !task.in_order && task.retry.for && exactDuration(task.retry.for)],
    [words.expect, typeof task.callback.expect === 'string' && h('code', {}, task.callback.expect)],
    [words.okStatus, task.callback.ok_status?.join(', ')],
    [words.jobTimeout, task.async && exactDuration(task.async.timeout)],
    [words.heartbeat, task.async?.heartbeat && exactDuration(task.async.heartbeat)],
    [words.mustReport, task.async?.must_report && words.report],
    [words.counts, [
      words.countsOf(number(task.run_count), number(task.fail_count)),
      task.next_attempt_time && ` · ${text.outcome.retrying}`,
    ]],
    [words.owner, task.owner],
    [words.created, time(task.create_time, dateAndClock)],
    [words.set, task.set && h('a', { class: 'name', href: `/tasks?set=${encodeURIComponent(task.set)}` }, task.set)],
    [words.tags, Object.entries(task.tags ?? {}).map(tag => tag.join(':')).join(', ')],
    ['ID', task.task_id],
  ];
  return h('section', {}, h('h2', {}, words.facts), h('dl', {}, facts.filter(([, fact]) => fact)
    .map(([name, fact]) => h('div', {}, h('dt', {}, name), h('dd', {}, fact)))));
}
