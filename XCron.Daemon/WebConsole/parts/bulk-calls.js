// The calls of changeTasks. A dry run lists the tasks as they are, and the action names only those. The node then
// leaves alone a task that was edited since, and a run that has failed since.

import { post } from '../core/api.js';
import { number } from '../core/language.js';
import { show } from '../core/notices.js';
import { words } from '../texts/bulk.js';
import { chunks } from './actions.js';

const TasksInOneCall = 1000;

/** The node refuses a call without any filter. */
const AllTasks = [{ type: 1 }, { type: 2 }];

/** @typedef {Answers['changeTasks']} Answer */
/** @typedef {NonNullable<Answer['pauses']>[number]} Pause */
/** @typedef {'pause' | 'resume' | 'delete' | 'retry' | 'dismiss'} Action */

/**
 * @param {Action} action @param {string[] | Record<string, any>} wanted Ids, or a filter.
 * @returns {Promise<Answer & { task_ids: string[] }>}
 */
export async function planOf(action, wanted) {
  const parts = Array.isArray(wanted) ? chunks(wanted, TasksInOneCall).map(task_ids => ({ task_ids })) : split(wanted);
  return sumOf(await Promise.all(parts.map(part =>
    post('changeTasks', { action, ...part, dry_run: true, list_ids: true }))));
}

/** @param {Record<string, any>} filter */
function split(filter) {
  const given = Object.entries(filter).filter(([, value]) => value);
  return given.length > 0 ? [Object.fromEntries(given)] : AllTasks;
}

/**
 * Never fails: `failure` says why it has stopped, and the counts how far it came.
 * @param {Action} action @param {string[]} listed From the plan. @param {object} [fields]
 * @returns {Promise<Answer & { failure?: string }>}
 */
export async function carryOut(action, listed, fields) {
  /** @type {Answer[]} */
  const answers = [];
  const parts = chunks(listed, TasksInOneCall);
  const isLong = parts.length > 1;
  const askBeforeLeaving = (/** @type {Event} */ event) => event.preventDefault();
  if (isLong) addEventListener('beforeunload', askBeforeLeaving);
  try {
    for (const task_ids of parts) {
      const progress = words.progress(number(answers.length * TasksInOneCall), number(listed.length));
      const close = isLong ? show(progress, { stays: true }) : undefined;
      answers.push(await post('changeTasks', { action, task_ids, ...fields }).finally(close));
    }
    return sumOf(answers);
  } catch (failure) {
    return { ...sumOf(answers), failure: /** @type {Error} */ (failure).message };
  } finally {
    removeEventListener('beforeunload', askBeforeLeaving);
  }
}

/** @param {Answer[]} answers */
function sumOf(answers) {
  /** @param {'changed' | 'unchanged' | 'refused' | 'runs' | 'runs_now'} name */
  const count = name => answers.reduce((sum, answer) => sum + (answer[name] ?? 0), 0);
  return {
    dry_run: answers.some(answer => answer.dry_run),
    changed: count('changed'),
    unchanged: count('unchanged'),
    refused: count('refused'),
    runs: count('runs'),
    runs_now: count('runs_now'),
    tasks: answers.flatMap(answer => answer.tasks),
    errors: answers.flatMap(answer => answer.errors),
    left_out: answers.flatMap(answer => answer.left_out ?? []),
    warnings: [...new Set(answers.flatMap(answer => answer.warnings ?? []))],
    task_ids: answers.flatMap(answer => answer.task_ids ?? []),
    pauses: merge(answers.flatMap(answer => answer.pauses ?? [])),
  };
}

/** @param {Pause[]} pauses @returns {Pause[]} */
function merge(pauses) {
  const equal = Map.groupBy(pauses, pause => JSON.stringify({ ...pause, count: 0, task_ids: [] }));
  return [...equal.values()].map(some => {
    const task_ids = some.flatMap(pause => pause.task_ids ?? []);
    return { ...some[0], count: task_ids.length, task_ids };
  }).sort((one, other) => other.count - one.count);
}
