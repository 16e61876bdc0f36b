// What people do to tasks and runs. What can be undone is done at once, with a way back. Everything else asks first,
// and whatever sends a callback says for which task, for which time, and how many.

import { get, post } from '../core/api.js';
import { exact, now, number, text, textOf } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { knownZone } from '../core/zones.js';
import { isManual, nameOf } from './runs.js';
import { valuesOf } from './task-request.js';

export const CallsAtOnce = 25;
const TasksInOneCall = 1000;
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
export const startsFollowers = (task, hasOwnBody) => task.followers && (!hasOwnBody || isManual(task));

/** What the service may have done, and the attempt that decided it. @param {Partial<Run>} run */
export const workOf = ({ work, work_detail }) =>
  [work && textOf(text.work, work), work_detail].filter(line => line !== undefined);

/**
 * Makes a call, and says why if it is refused.
 * @param {string} call @param {object} body @returns {Promise<any>} Its data, or nothing.
 */
export const attempt = (call, body) => post(call, body).then(data => data ?? {}, sayFailure);

/** @template Item @param {Item[]} items @param {number} size */
export const chunks = (items, size) =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, index) => items.slice(index * size, (index + 1) * size));

/** @param {Known} task */
const definitionOf = task => JSON.stringify({ ...valuesOf(task), paused: undefined });

/** A yes is for the tasks as they were shown. This leaves out the others, and says so. @param {Known[]} tasks */
export async function unedited(tasks) {
  /** @type {Map<string, string>} */
  const current = new Map();
  for (const some of chunks(tasks, CallsAtOnce)) {
    await Promise.all(some.map(({ task_id }) =>
      get('queryTask', { task_id }).then(task => current.set(task_id, definitionOf(task)), sayFailure)));
  }
  const found = tasks.filter(task => current.has(task.task_id));
  const edited = new Set(found.filter(task => task.callback && current.get(task.task_id) !== definitionOf(task)));
  if (edited.size > 0) say(text.done.edited(named([...edited])), { kind: 'warning' });
  return found.filter(task => !edited.has(task));
}

/**
 * Makes one call for each task. The notice and its undo cover only the tasks that have changed.
 * @param {string} call @param {Known[]} tasks @param {(what: string) => string} words
 * @param {object} [options]
 * @param {(done: Known[]) => unknown} [options.undo]
 * @param {(answers: any[]) => string} [options.effectOf] What else has happened. Such a notice stays until closed.
 * @param {(task: Known) => object} [options.fieldsOf] Further fields of the call.
 */
export async function change(call, tasks, words, { undo, effectOf = warningsOf, fieldsOf } = {}) {
  /** @type {Known[]} */
  const done = [];
  /** @type {object[]} */
  const answers = [];
  for (const some of chunks(tasks, CallsAtOnce)) {
    await Promise.all(some.map(async task => {
      const answer = await attempt(call, { task_id: task.task_id, ...fieldsOf?.(task) });
      if (!answer) return;
      done.push({ ...task, state: undefined });
      answers.push({ ...answer, task });
    }));
  }
  const effect = effectOf(answers);
  const options = /** @type {const} */ ({ kind: effect && 'warning', undo: undo && (() => undo(done)) });
  if (done.length > 0) say(words(named(done)) + effect, options);
  return done.length > 0 || tasks.length === 0;
}

/** A person can take such a pause over. @param {Known} task */
export const isPausedByRestore = task => task.paused_by === 'restore';

/**
 * A pause that was taken over cannot be given back, and a resume in its place would send callbacks.
 * @param {Known[]} tasks @param {(task: Known) => { note?: string, until?: string }} [fieldsOf]
 * @returns {Promise<boolean>}
 */
export const pause = (tasks, fieldsOf) => change(
  'pauseTask', tasks.filter(task => task.state !== 'paused' || isPausedByRestore(task)), text.done.paused,
  { undo: tasks.some(isPausedByRestore) ? undefined : resume, fieldsOf });

/** Its undo gives each task its note and its end again. @param {Known[]} tasks */
export const resume = tasks => change('resumeTask', tasks, text.done.resumed, {
  undo: done => pause(done, ({ pause_note: note, paused_until: end }) =>
    ({ note, until: Number(end) > now() ? end : undefined })),
  effectOf: effectOfResume,
});

/** @param {string} name */
export async function resumeQueue(name) {
  const undo = () => attempt('setQueue', { name, paused: true });
  if (await attempt('setQueue', { name, paused: false })) say(text.done.resumed(name), { undo });
}

/** @param {{ warnings?: string[] }[]} answers */
const warningsOf = answers =>
  firstOf(answers.flatMap(answer => answer.warnings ?? [])).map(warning => ` · ${warning}`).join('');

/** @param {{ task: Known, missed?: number, runs_now?: string, warnings?: string[] }[]} answers */
function effectOfResume(answers) {
  const missed = answers.reduce((sum, answer) => sum + (answer.missed ?? 0), 0);
  const starts = answers.flatMap(({ task, runs_now: unix }) => unix ? timeOf(task, unix) : []);
  const words = text.done;
  return (missed > 0 ? words.missed(number(missed)) : '') + (
    starts.length > 1 ? words.manyStart(number(starts.length))
      : starts.length > 0 ? words.starts(starts[0]) : missed > 0 ? words.noneStarts : '')
    + warningsOf(answers);
}

/** The node lists the tasks as they are before the question, and deletes only those. @param {Known[]} tasks */
export async function remove(tasks) {
  const plan = await listForDelete(tasks).catch(sayFailure);
  if (!plan) return false;
  const question = { title: text.remove.title(named(tasks)), loss: text.remove.loss, action: text.action.remove };
  if (!await confirmLoss(question)) return false;

  /** @type {Set<string>} */
  const listed = new Set(plan.map(element => element.split(':')[0]));
  let count = 0;
  for (const task_ids of chunks(plan, TasksInOneCall)) {
    /** @type {Answers['changeTasks'] | undefined} */
    const answer = await attempt('changeTasks', { action: 'delete', task_ids });
    if (!answer) return false;
    count += answer.changed + answer.unchanged;
    if (answer.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
    if (answer.refused === 0) continue;
    const [first] = answer.errors;
    const what = answer.refused === 1 ? nameOf(first) : text.tasks.count(number(answer.refused));
    say(text.done.kept(what, first.message), { kind: 'warning' });
  }

  // These say why they are refused. Or their followers were in another list, and are gone now.
  const others = await unedited(tasks.filter(task => !listed.has(task.task_id)));
  for (const task of followersFirst(others)) {
    if (await attempt('deleteTask', { task_id: task.task_id })) count++;
  }
  if (count > 0) say(text.done.removed(count === tasks.length ? named(tasks) : text.tasks.count(number(count))));
  return count > 0;
}

/** @param {Known[]} tasks @returns {Promise<string[]>} */
async function listForDelete(tasks) {
  const lists = await Promise.all(chunks(tasks.map(task => task.task_id), TasksInOneCall).map(task_ids =>
    post('changeTasks', { action: 'delete', task_ids, dry_run: true, list_ids: true })));
  return lists.flatMap(list => list.task_ids ?? []);
}

/** A task can be deleted only after its followers. @param {Known[]} tasks */
function followersFirst(tasks) {
  const ids = new Set(tasks.map(task => task.task_id));
  const followers = Map.groupBy(tasks, task => task.predecessor);
  const order = tasks.filter(task => !ids.has(task.predecessor ?? ''));
  for (const task of order) order.push(...followers.get(task.task_id) ?? []);
  return order.reverse();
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
