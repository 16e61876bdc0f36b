// How tasks and runs are shown on every page, and what people do to them.

import { post } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, number, text, time, zone } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';

const Repeating = 1;
const MostSquares = 20;
const SquareEvery = 8;

/** The last runs as small squares, the newest on the right. @param {string[]} statuses Newest first. */
export function drawHistory(statuses) {
  const failed = statuses.filter(status => status === 'failed').length;
  const end = MostSquares * SquareEvery - 2;
  return h('svg', {
    class: 'history', width: end, height: 12, role: 'img', 'aria-label': text.runs.history(statuses.length, failed),
  }, statuses.slice(0, MostSquares).map((status, place) =>
    h('rect', { class: status, x: end - 6 - place * SquareEvery, y: 1, width: 6, height: 10, rx: 1.5 })));
}

/** @param {RunStatus | TaskState} status */
export const drawStatus = status =>
  h('span', { class: `status ${status}` }, { ...text.state, ...text.outcome }[status]);

/** How long a run took. @param {Run} run */
export const drawLength = run =>
  run.start_time && run.end_time && duration(Number(run.end_time) - Number(run.start_time));

/**
 * A task by what people know it by.
 * @param {{ task_id?: string, name?: string, url?: string, callback?: { url: string } }} task Or a run with its task.
 */
export const nameOf = task =>
  task.name || (task.url ?? task.callback?.url ?? '').replace(/^https?:\/\//, '') || task.task_id || '';

/** @param {Parameters<typeof nameOf>[0]} task */
export const linkTo = task =>
  h('a', { class: 'name', href: `/tasks/${task.task_id}`, title: nameOf(task) }, nameOf(task));

/** When a task runs, in words. Where a time of day is on another clock than the reader's, that one is named.
 * @param {Task} task
 */
export const drawSchedule = ({ type, description = '', timezone }) => type !== Repeating ? text.edit.once : [
  description.replace(/\.$/, ''),
  timezone !== zone() && /\d:\d/.test(description) && `, ${timezone?.replace('Etc/', '')}`,
];

/** Runs of several tasks, one line each. @param {Run[]} runs */
export const drawRunList = runs => h('ul', { class: 'lines' }, runs.map(run =>
  h('li', { key: `${run.task_id} ${run.run_id} ${run.scheduled_time}` },
    linkTo(run),
    run.error && h('span', { class: 'error' }, run.error),
    h('span', { class: 'end' }, run.status === 'due'
      ? time(run.scheduled_time)
      : [h('small', {}, drawLength(run)), drawStatus(run.status)]))));

// Actions take one or many tasks. What can be undone is done at once, with a way back.

/** @typedef {{ task_id: string, name?: string, state?: string, callback?: { url: string } }} Known */

/** @param {Known[]} tasks */
const named = tasks => tasks.length === 1 ? nameOf(tasks[0]) : text.tasks.count(number(tasks.length));

/**
 * Makes a call, and says why if it is refused.
 * @param {string} call @param {object} body @returns {Promise<any>} Its data, or nothing.
 */
export const attempt = (call, body) => post(call, body).then(data => data ?? {}, sayFailure);

/**
 * Makes one call for each task. The notice and its undo cover only the tasks that have changed.
 * @param {string} call @param {Known[]} tasks @param {(what: string) => string} words
 * @param {(done: Known[]) => unknown} [undo]
 */
async function change(call, tasks, words, undo) {
  const answers = await Promise.all(tasks.map(({ task_id }) => attempt(call, { task_id })));
  const done = tasks.filter((_, place) => answers[place]).map(({ state, ...task }) => task);
  if (done.length > 0) say(words(named(done)), { undo: undo && (() => undo(done)) });
  return done.length > 0 || tasks.length === 0;
}

/** @param {Known[]} tasks @returns {Promise<boolean>} */
export const pause = tasks =>
  change('pauseTask', tasks.filter(task => task.state !== 'paused'), text.done.paused, resume);

/** @param {Known[]} tasks */
export const resume = tasks => change('resumeTask', tasks, text.done.resumed, pause);

/** One more run now. @param {Known[]} tasks */
export const runAgain = tasks => change('runTask', tasks, text.done.started);

/**
 * Makes up for a run under its own time. One that was sent is named: otherwise there is one run for each time.
 * @param {Known} task @param {Partial<Run>} run
 */
export async function makeUpFor(task, { run_id, status, scheduled_time }) {
  const which = run_id && status !== 'skipped' ? { again: run_id } : { scheduled_time };
  const answer = await attempt('runTask', { task_id: task.task_id, ...which });
  if (answer) say(answer.existing ? text.done.existing : text.done.started(nameOf(task)));
}

/** @param {object} filter Of runFailed. */
export async function runFailed(filter) {
  const answer = await attempt('runFailed', filter);
  if (answer) say(text.done.repeated([answer.started, answer.existing, answer.refused].map(number)));
  if (answer?.refused) sayFailure(answer.errors[0].message);
  else if (answer && !answer.complete) sayFailure(text.done.forgotten);
}

/** @param {Known[]} tasks */
export async function remove(tasks) {
  const question = { title: text.remove.title(named(tasks)), loss: text.remove.loss, action: text.action.remove };
  return await confirmLoss(question) && change('deleteTask', tasks, text.done.removed);
}
