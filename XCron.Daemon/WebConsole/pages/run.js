// A run: what was sent, what each attempt got back, and what its worker wrote. Alerts link here.

import { ApiError, may, Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { dateAndClock, text, textOf, time } from '../core/language.js';
import { cancel } from '../parts/actions.js';
import { drawAttempts } from '../parts/attempts.js';
import { drawCode } from '../parts/curl.js';
import { isAct, PastRuns } from '../parts/history.js';
import { retry, runAgain } from '../parts/on-demand.js';
import { drawOwnBody } from '../parts/run-list.js';
import { drawNextAttempt, drawStatus, linkTo, nameOf, needsRepair, statusOf } from '../parts/runs.js';
import { headersOf, sendsOwnTrace, traceIdOf } from '../parts/sent-headers.js';
import { lineTo } from '../parts/steps.js';
import { words } from '../texts/run.js';

const Repeating = 1;
const MaxSteps = 100;
const MaxAttempts = 500;

await loadStyles(new URL('run.css', import.meta.url));

/** A task with the zone of its chain, which is looked up once. @extends {Question<'queryTask'>} */
class ZonedTask extends Question {
  /** @type {string | undefined} */
  zone;

  /** @type {string | undefined} */
  #predecessor;

  /** @override @param {Record<string, any>} parameters */
  async *answers(parameters) {
    for await (const task of super.answers(parameters)) {
      const isLookedUp = task.predecessor && task.predecessor === this.#predecessor;
      if (!isLookedUp) this.zone = await zoneOfChain(task);
      this.#predecessor = task.predecessor;
      yield task;
    }
  }
}

/** Nothing if the first step is gone, or if the key may not read it. @param {Task} task */
async function zoneOfChain(task) {
  try {
    const [first] = await lineTo(task, MaxSteps);
    return first.type === Repeating && !first.predecessor ? first.timezone : undefined;
  } catch (failure) {
    if (failure instanceof ApiError) return undefined;
    throw failure;
  }
}

/** @param {string} id @returns {import('../core/router.js').Page} */
export function open(id) {
  const runs = new Question('listRuns');
  const task = new ZonedTask('queryTask');
  const task_id = id.split('-')[0];
  const past = new PastRuns();
  const attempts = new PastRuns();
  const isForgotten = () => runs.data?.runs.length === 0;
  const latest = () => runs.data?.runs[0] ?? runInHistory(past.data?.runs ?? []);
  const runOf = () => withAttempts(latest(), attempts.data?.runs ?? []);
  const refresh = async () => {
    await Promise.all([runs.refresh({ run_id: id }), task.refresh({ task_id })]);
    if (isForgotten()) await past.refresh({ run_id: id });
    const { attempt = 0, earlier_attempts = [] } = latest() ?? {};
    if (attempt > 1 + earlier_attempts.length) {
      await attempts.refresh({ run_id: id, status: 'attempt_failed', known: Math.min(attempt, MaxAttempts) });
    }
  };

  return {
    title: () => nameOf(runOf() ?? { name: id }),
    zone: () => task.zone,
    refresh,

    // The reports of workers are no events.
    get isPolled() {
      return Boolean(runs.data?.runs.some(run => !run.end_time));
    },

    draw() {
      if (!runs.isAnswered || !task.isAnswered || isForgotten() && !past.isAnswered) return [];
      const run = runOf();
      const known = task.error ? null : task.data;
      const changes = h('a', { class: 'link', href: `/tasks/${task_id}` }, text.changes.ofIt);
      const found = isForgotten() && past.drawFound();
      if (!run && found) return [h('header', { class: 'title' }, h('h1', {}, id)), found];
      if (!run) {
        return h('div', { class: 'nothing' },
          h('h1', {}, id), h('p', {}, runs.error || words.unknown), known ? linkTo(known) : !runs.error && changes);
      }
      const canAct = may.operate && known && !isForgotten();
      return [
        h('header', { class: 'title' },
          drawHeading(run, known, changes), canAct && h('div', { class: 'buttons' }, drawButton(known, run, refresh))),
        h('div', { id: 'run', class: 'beside' },
          h('div', {}, drawWork(run), drawAttempts(run), found),
          h('aside', {}, drawCode(words.id, id), drawRequest(run, known), drawHeaders(run, known))),
      ];
    },
  };
}

/** The history has the last attempt of a run that the node has forgotten. @param {PastRun[]} rows Newest first. */
function runInHistory(rows) {
  const row = rows.find(one => !isAct(one));
  return row && /** @type {Run} */ ({ ...row, dismissed: rows[0].status === 'dismissed' });
}

/** Adds the failed attempts that only the history has. @param {Run | undefined} run @param {PastRun[]} rows */
function withAttempts(run, rows) {
  if (!run || rows.length === 0) return run;
  const earlier = [...rows.map(row => ({ ...row, status: 'failed' })), ...run.earlier_attempts ?? []];
  const byNumber = new Map(earlier.map(attempt => [Number(attempt.attempt), attempt]));
  const numbers = [...byNumber.keys()].filter(number => number < Number(run.attempt)).sort((one, other) => other - one);
  return /** @type {Run} */ ({ ...run, earlier_attempts: numbers.map(number => byNumber.get(number)) });
}

/** @param {Run} run @param {Task | null} task @param {import('../core/elements.js').Content} changes A link. */
function drawHeading(run, task, changes) {
  const isRepaired = run.repaired
    || run.status === 'failed' && run.repair === 'none' && !run.dismissed && !run.own_body;
  return h('div', {},
    h('h1', {}, task ? linkTo(run, run.scheduled_time) : nameOf(run)),
    h('p', {},
      drawStatus(statusOf(run)), ' · ', words.scheduled, time(run.scheduled_time, dateAndClock), drawNextAttempt(run)),
    h('p', { class: 'quiet' }, task ? isRepaired && words.needsNothing : [words.taskGone, changes]));
}

/** @param {Task} task @param {Run} run @param {() => Promise<void>} refresh */
function drawButton(task, run, refresh) {
  /** @param {(task: Task, run: Run) => Promise<unknown>} action @param {string} label */
  const button = (action, label, kind = '') =>
    h('button', { key: label, class: kind, onclick: () => action(task, run).then(refresh) }, label);
  if (!run.end_time) return button(cancel, run.status === 'cancelled' ? text.job.free : text.job.cancel);
  if (needsRepair(run)) return button(retry, text.action.retry, 'primary');
  return run.status === 'ok' && may.write && button(runAgain, text.action.again);
}

/** @param {Run} run */
const drawWork = ({ work, work_detail, status }) =>
  work && status !== 'ok' && h('p', {}, textOf(text.work, work), work_detail && ` ${work_detail}`);

/** xcron keeps no copy of a request. @param {Run} run @param {Task | null} task */
function drawRequest(run, task) {
  const body = !run.own_body && String(task?.callback.text ?? task?.callback.body ?? '');
  return h('section', { class: 'request' },
    h('h2', {}, words.request),
    h('p', {}, run.url ? `${task?.callback.method ?? ''} ${run.url}` : text.runs.earlierUrl),
    drawOwnBody(run),
    body && [h('pre', { tabindex: 0 }, body), h('small', {}, words.bodyToday)],
    run.after_run_id && h('p', {}, h('a', { class: 'link', href: `/runs/${run.after_run_id}` }, words.before)));
}

/** A run without an attempt has sent nothing. @param {Run} run @param {Task | null} task */
const drawHeaders = (run, task) => Number(run.attempt) > 0 && run.start_time && run.run_id && [
  h('section', { id: 'headers', class: 'headers' },
    drawCode(words.headers, headersOf(run)), h('small', {}, words.aboutHeaders)),
  sendsOwnTrace(task) && h('section', { id: 'trace', class: 'headers' },
    drawCode(words.trace, traceIdOf(run.run_id)), h('small', {}, words.aboutTrace)),
];
