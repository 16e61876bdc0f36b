// What people do to tasks and runs. What can be undone is done at once, with a way back. Everything else asks first,
// and whatever sends a callback says for which task, for which time, and how many.

import { get, post } from '../core/api.js';
import { exact, now, number, text, textOf } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { knownZone } from '../core/zones.js';
import { changeMany } from './on-demand.js';
import { isManual, nameOf } from './runs.js';

const LinesShown = 8;

/** @typedef {Pick<Task, 'task_id'> & Partial<Task> & { chainZone?: string }} Known */

/** @param {Known[]} tasks */
export const named = tasks => tasks.length === 1 ? nameOf(tasks[0]) : text.tasks.count(number(tasks.length));

/** As many lines as fit into a question. @param {string[]} lines @param {number} [count] If they are only a part. */
export const firstOf = (lines, count = lines.length) => count <= LinesShown ? lines
  : [...lines.slice(0, LinesShown), text.others(number(count - LinesShown))];

/** A follower gets its times from the first task of its chain, so its own zone means nothing. @param {Known} task */
export const zoneOf = task => task.predecessor ? task.chainZone : task.timezone;

/** In the zone of the task, which it names. @param {Known} task @param {string} unix */
export const timeOf = (task, unix) => exact(Number(unix), knownZone(zoneOf(task)));

/** @param {Known} task @param {boolean} [hasOwnBody] Of the run. */
const startsFollowers = (task, hasOwnBody) => task.followers && (!hasOwnBody || isManual(task));

/**
 * What the service may have done, and the attempt that decided it.
 * @param {{ work?: string, work_detail?: string }} run
 */
export const workOf = ({ work, work_detail }) =>
  [work && textOf(text.work, work), work_detail].filter(line => line !== undefined);

/**
 * Makes a call, and says why if it is refused.
 * @param {string} call @param {object} body @returns {Promise<any>} Its data, or nothing.
 */
export const attempt = (call, body) => post(call, body).then(data => data ?? {}, sayFailure);

/**
 * Makes a call about one task, and says what has happened.
 * @param {string} call @param {Known} task @param {(what: string) => string} words
 * @param {object} options
 * @param {() => unknown} [options.undo]
 * @param {(answer: any) => string} [options.effectOf] What else has happened. Such a notice stays until closed.
 * @param {object} [options.fields] Further fields of the call.
 */
async function change(call, task, words, { undo, effectOf, fields }) {
  const answer = await attempt(call, { task_id: task.task_id, ...fields });
  if (!answer) return false;

  const effect = [effectOf?.(answer) ?? '', ...answer.warnings ?? []].join(' · ');
  say(words(nameOf(task)) + effect, { kind: effect ? 'warning' : '', undo });
  return true;
}

/** A person can take such a pause over. @param {Known} task */
export const isPausedByRestore = task => task.paused_by === 'restore';

/**
 * A pause that was taken over cannot be given back, and a resume in its place would send callbacks.
 * @param {Known} task @param {{ note?: string, until?: string }} [fields] @returns {Promise<boolean>}
 */
export const pause = (task, fields) => change('pauseTask', task, text.done.paused, {
  undo: isPausedByRestore(task) ? undefined : () => resume(task),
  fields,
});

/** The fields that make a pause again. @param {{ pause_note?: string, paused_until?: string }} pause */
export const fieldsOfPause = ({ pause_note: note, paused_until: end }) =>
  ({ note, until: Number(end) > now() ? end : undefined });

/**
 * After a restore, the question of a bulk resume lists the runs that may have been sent since the backup.
 * @param {Known} task @returns {Promise<boolean | void>}
 */
export const resume = task => isPausedByRestore(task) ? changeMany('resume', { tasks: [task] })
  : change('resumeTask', task, text.done.resumed, {
    undo: () => pause(task, fieldsOfPause(task)),
    effectOf: answer => effectOfResume(task, answer),
  });

/** @param {string} name */
export async function hasQueue(name) {
  /** @type {Answers['listQueues']} */
  const { queues } = await get('listQueues');
  return queues.some(queue => queue.name === name);
}

/** setQueue would create a deleted queue again. @param {string} name @param {object} fields @throws {Error} */
export async function changeQueue(name, fields) {
  if (!await hasQueue(name)) throw new Error(text.queues.isGone(name));
  return post('setQueue', { name, ...fields });
}

/** @param {string} name @param {boolean} paused @returns {Promise<void>} */
export const pauseQueue = (name, paused) => changeQueue(name, { paused }).then(
  () => say((paused ? text.done.paused : text.done.resumed)(name), { undo: () => pauseQueue(name, !paused) }),
  sayFailure);

/** @param {string} name */
export const resumeQueue = name => pauseQueue(name, false);

/** @param {Known} task @param {{ missed?: number, runs_now?: string }} answer */
function effectOfResume(task, { missed, runs_now: start }) {
  const words = text.done;
  const skipped = missed ? words.missed(number(missed)) : '';
  if (start) return skipped + words.starts(timeOf(task, start));
  return skipped && skipped + words.noneStarts;
}

/** @typedef {Pick<Run, 'scheduled_time'> & Partial<Run>} Wanted A run, or a scheduled time that has none. */

/** A second cancel frees the slot of a worker that has not stopped. @param {Known} task @param {Run} run */
export async function cancel(task, { run_id, status, scheduled_time, accept_time, own_body }) {
  const words = text.job;
  const question = status === 'cancelled'
    ? { title: words.freeTitle(nameOf(task)), loss: words.freeLoss, action: words.free }
    : {
      title: words.cancelTitle(nameOf(task)),
      loss: words.cancelLoss(timeOf(task, scheduled_time))
        + (accept_time ? words.workerStops : words.notRecalled)
        + (startsFollowers(task, own_body) ? words.followers : ''),
      action: words.cancel,
      refusal: words.keep,
    };
  if (await confirmLoss(question) && await attempt('cancelRun', { run_id })) say(text.done.cancelled(nameOf(task)));
}
