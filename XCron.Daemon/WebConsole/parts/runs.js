// How tasks and runs are shown on every page.

import { h } from '../core/elements.js';
import { duration, now, number, text, textOf, time } from '../core/language.js';

const Repeating = 1;
const MostSquares = 20;
const SquareEvery = 8;
const IdDigits = 6;

/** Seconds. What the page knows of a task can be this old. */
const HeldAfter = 5;

/** Ids and times, which differ although the cause is the same. */
const Incidental = /\b[\da-f]{8,}[\da-f-]*\b|(\d{4}-\d\d-\d\d[T ])?\d+:\d\d:\d\d[\d.]*/gi;

/** Equal for failures with one cause. @param {OwnRun} run */
export const failureOf = run => `${run.error} ${run.answer}`.replace(Incidental, '');

/** The last runs as small squares, the newest on the right. @param {string[]} statuses Newest first. */
export function drawHistory(statuses) {
  const failed = statuses.filter(status => status === 'failed').length;
  const label = text.runs.history(statuses.length, failed)
    + (statuses.includes('retrying') ? ` · ${text.outcome.retrying}` : '');
  const end = MostSquares * SquareEvery - 2;
  return h('svg', {
    class: 'history', width: end, height: 12, role: 'img', 'aria-label': label,
  }, statuses.slice(0, MostSquares).map((status, place) =>
    h('rect', { class: status, x: end - 6 - place * SquareEvery, y: 1, width: 6, height: 10, rx: 1.5 })));
}

/** @param {string} status Of a run or a task. */
export const drawStatus = status =>
  h('span', { class: `status ${status}` }, textOf({ ...text.state, ...text.outcome }, status));

/** @param {{ format?: string }} task */
export const isManual = ({ format = '' }) => /^\s*@manual\s*$/i.test(format);

/** In the reader's language. @param {{ error?: string | null, error_text?: string }} [about] */
export const errorOf = about => about?.error_text ?? about?.error;

/** A task that runs once has the state of its run. @param {Task} task */
function stateOf({ type, state, paused, next_attempt_time, last_run, format }) {
  if (next_attempt_time && !paused) return 'retrying';
  if (type !== Repeating && last_run && ['completed', 'failed'].includes(state)) return statusOf(last_run);
  return state === 'scheduled' && isManual({ format }) ? 'manual' : state;
}

/** @param {Task} task */
export const drawState = task => drawStatus(stateOf(task));

/** @param {Pick<Run, 'next_attempt_time'>} about A run or a task. */
export const drawNextAttempt = ({ next_attempt_time: next }) =>
  next && [' · ', text.task.nextAttempt, Number(next) < now() - HeldAfter ? text.task.inTurn : time(next)];

/** A run stays so during its next request. @param {OwnRun} run */
const isRetrying = run => run.next_attempt_time
  || ['running', 'waiting'].includes(run.status) && run.error && !run.accept_time && !run.waits_for;

/** An attempt in progress goes on although its time is dismissed. @param {OwnRun} run */
export const statusOf = run => run.dismissed && (isRetriable(run) || !run.run_id) ? 'dismissed'
  : isRetrying(run) ? 'retrying' : run.status;

/** Whether a person can end the wait for the next attempt. @param {OwnRun} run */
export const canTryNow = run => statusOf(run) === 'retrying';

/** A one-time task with retry.for, whose run waits while its service is down. @param {Task} task */
const sparesService = ({ type, retry }) => type !== Repeating && Boolean(retry.for);

/** @param {{ repair?: string }} [time] */
export const needsRepair = time => time?.repair === 'retry' || time?.repair === 'make_up';

/** What the worker of a long job has reported. @param {OwnRun | undefined} run */
export const drawProgress = run => run?.progress !== undefined && h('span', { class: 'progress' },
  h('progress', { value: run.progress, 'aria-label': text.job.progress }),
  `${Math.floor(run.progress * 100 + 1e-9)}%`);

/** How long a run took. @param {Pick<OwnRun, 'start_time' | 'end_time'>} run */
export const drawLength = run =>
  run.start_time && run.end_time && duration(Number(run.end_time) - Number(run.start_time));

/** A cancelled long job is in progress until its worker has stopped. @param {OwnRun} run */
export const isRetriable = run => ['failed', 'cancelled', 'skipped'].includes(run.status) && !run.accept_time;

/** For the last run of a time: whether nothing can repeat it. @param {Run} run */
export const isBodyForgotten = run => run.own_body && isRetriable(run) && run.repair === 'none' && !run.dismissed;

/** Whether its next run is due, and waits for its queue or for an earlier run. @param {Task} task */
export const isHeld = ({ state, next_run_time: next }) =>
  next !== null && state !== 'scheduled' && Number(next) < now() - HeldAfter;

/** Whether it is in order, and one time holds back the others. @param {Task} task */
export const isBehind = task => Boolean(task.next_repair?.cause);

/** What a task that is held waits for. @param {Task} task */
export const holderOf = task => text.cause[task.waits_for || task.state === 'running' ? 'earlier_run'
  : sparesService(task) && !task.queue ? 'service' : 'queue'];

/**
 * The number and the span of a row of missed times.
 * @param {Run | PastRun} run @param {(unix: number) => string} [format]
 */
export const drawMissed = ({ missed = 1, scheduled_time, missed_until }, format) => missed > 1 &&
  [text.runs.missed(number(missed)), time(scheduled_time, format), ' – ', time(missed_until, format)];

/** @typedef {{ task_id?: string, name?: string, title?: string, url?: string, callback?: { url: string } }} Named */

/**
 * What tells a task from all others. Many tasks without a name call the same URL, so the end of the id is added.
 * @param {Named} task Or a run with its task.
 */
export const uniqueNameOf = ({ task_id = '', name, callback, url = callback?.url }) =>
  name || (url ? `#${task_id.slice(-IdDigits)} ${url.replace(/^https?:\/\//, '')}` : task_id);

/** A task by what people know it by. Several tasks can have one title. @param {Named} task */
export const nameOf = task => task.title ? `${task.title} (${uniqueNameOf(task)})` : uniqueNameOf(task);

/** @param {Named} task @param {string} [at] The scheduled time to open. */
export const linkTo = (task, at) => h('a', {
  class: 'name', href: `/tasks/${task.task_id}${at ? `?at=${at}` : ''}`, title: nameOf(task),
}, task.title ? [h('bdi', {}, task.title), ' ', h('small', {}, uniqueNameOf(task))] : uniqueNameOf(task));

/** When a task runs, in words. A cron line or a time of day has its zone. @param {Task} task */
export function drawSchedule({ type, format, description = '', timezone }) {
  if (type !== Repeating) return text.task.once;
  const hasClock = !/^\s*@(after|manual|every)/i.test(format) || /\d:\d/.test(description);
  return [description.replace(/[.。]$/, ''), hasClock && [' ', h('small', {}, timezone)]];
}

/** Runs of several tasks, one line each. @param {Run[]} runs */
export const drawRunList = runs => h('ul', { class: 'lines' }, runs.map(run =>
  h('li', { key: `${run.task_id} ${run.run_id} ${run.scheduled_time}` },
    linkTo(run, run.status === 'due' ? undefined : run.scheduled_time),
    Number(run.missed) > 1 && h('span', { class: 'quiet' }, drawMissed(run)),
    run.error ? h('span', { class: 'error' }, errorOf(run))
      : run.message && h('span', { class: 'quiet wide-only' }, run.message),
    h('span', { class: 'end' }, run.status === 'due'
      ? time(run.scheduled_time)
      : [drawProgress(run) || h('small', {}, drawLength(run)), drawStatus(statusOf(run))]))));

/** @param {Endpoint} endpoint */
export const addressOf = ({ endpoint }) => endpoint.replace(/^https?:\/\//, '');
