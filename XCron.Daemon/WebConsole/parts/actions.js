// What people do to tasks, one or many at once. What can be undone is done at once, with a way back.

import { post } from '../core/api.js';
import { text } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { number } from '../core/time.js';
import { nameOf } from './runs.js';

/** @typedef {{ task_id: string, name?: string, state?: string, callback?: { url: string } }} Task */

/** @param {Task[]} tasks */
const named = tasks => tasks.length === 1 ? nameOf(tasks[0]) : text.tasks.count(number(tasks.length));

/**
 * Makes a call, and says why if it is refused.
 * @param {string} call @param {object} body @returns {Promise<any>} Its data, or nothing.
 */
export const attempt = (call, body) => post(call, body).then(data => data ?? {}, sayFailure);

/**
 * Makes one call for each task. The notice and its undo cover only the tasks that have changed.
 * @param {string} call @param {Task[]} tasks @param {(what: string) => string} words
 * @param {(done: Task[]) => unknown} [undo]
 */
async function change(call, tasks, words, undo) {
  const answers = await Promise.all(tasks.map(({ task_id }) => attempt(call, { task_id })));
  const done = tasks.filter((_, place) => answers[place]).map(({ state, ...task }) => task);
  if (done.length > 0) say(words(named(done)), { undo: undo && (() => undo(done)) });
  return done.length > 0 || tasks.length === 0;
}

/** @param {Task[]} tasks @returns {Promise<boolean>} */
export const pause = tasks =>
  change('pauseTask', tasks.filter(task => task.state !== 'paused'), text.done.paused, resume);

/** @param {Task[]} tasks */
export const resume = tasks => change('resumeTask', tasks, text.done.resumed, pause);

/** One more run now. @param {Task[]} tasks */
export const runAgain = tasks => change('runTask', tasks, text.done.started);

/**
 * Makes up for a run under its own time. One that was sent is named: otherwise there is one run for each time.
 * @param {Task} task @param {Partial<Run>} run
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
}

/** @param {Task[]} tasks */
export async function remove(tasks) {
  const question = { title: text.remove.title(named(tasks)), loss: text.remove.loss, action: text.action.remove };
  return await confirmLoss(question) && change('deleteTask', tasks, text.done.removed);
}
