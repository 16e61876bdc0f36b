// Finds out what became of a task that does not exist. Where a delete is recorded depends on the task:
// - A periodic task has its delete in the journal.
// - A one-time task that had not finished has it in the history.
// - A one-time task that had finished has it nowhere. But if changeTasks has deleted it, as the console does, the
//   journal has the number of the tasks and what their names begin with. For a single task, that is its whole name.

import { ApiError, get, Question } from '../core/api.js';

const Once = 2;
const ChangesRead = 50;
const ChangesSearched = 500;
const MaxSuspects = 5;

/** @typedef {{ task_id?: string, name?: string }} Key */
/** @typedef {{ time: string, by?: string, user?: string, note?: string, count?: number }} Deletion */

/**
 * Several tasks can have had one name. All but `changes` is about the latest of them.
 * @typedef {object} Fate
 * @property {Change[]} changes Newest first.
 * @property {boolean} hasMoreChanges
 * @property {PastRun} [row] Its newest row in the history.
 * @property {Change} [change] Its newest entry in the journal.
 * @property {Deletion} [deletion]
 * @property {Change[]} [suspects] Deletes of several tasks, of which it may have been one.
 * @property {Task} [renamed] It exists, under another name.
 */

/** Its answer is a Fate. @extends {Question<any>} */
export class FateQuestion extends Question {
  constructor() {
    super('fate', 5000);
  }

  /** @override @param {Record<string, any>} parameters */
  async *answers({ key, rows }) {
    yield findFate(key, rows);
  }
}

/** @param {Key} key @param {PastRun[]} rows Of the history, newest first. @returns {Promise<Fate>} */
async function findFate(key, rows) {
  /** @type {Answers['listChanges']} */
  const journal = await get('listChanges', { ...key, limit: ChangesRead });
  const changes = journal.changes.filter(change => change.kind === 'task');
  const { row, change } = latestOf(rows[0], changes[0]);
  const known = { changes, hasMoreChanges: Boolean(journal.next_cursor), row, change };
  if (change?.action === 'delete') return { ...known, deletion: change };
  if (row?.status === 'deleted') return { ...known, deletion: { ...row, time: row.end_time ?? row.scheduled_time } };

  const task_id = change?.task_id ?? row?.task_id;
  const renamed = key.name && task_id ? await findTask(task_id) : undefined;
  if (renamed) return { ...known, renamed };
  if (row?.type === Once) return { ...known, ...await findBulkDelete(row) };

  // It may have been deleted under a later name.
  if (key.name && task_id) return { ...known, deletion: (await findFate({ task_id }, [])).deletion };
  return known;
}

/** Leaves out what is about an earlier task of the same name. @param {PastRun} [row] @param {Change} [change] */
function latestOf(row, change) {
  if (!row || !change) return { row, change };
  const isOfOneTask = change.task_id ? change.task_id === row.task_id : row.type !== Once;
  if (isOfOneTask) return { row, change };
  return Number(row.end_time) > Number(change.time) ? { row } : { change };
}

/** @param {string} task_id @returns {Promise<Task | undefined>} */
const findTask = task_id => get('queryTask', { task_id }).catch(failure => {
  if (!(failure instanceof ApiError)) throw failure;
});

/** @param {PastRun} row The last one of a one-time task. @returns {Promise<Pick<Fate, 'deletion' | 'suspects'>>} */
async function findBulkDelete({ task_id, name = '', end_time }) {
  /** Oldest first. @param {string} name_prefix @returns {Promise<Change[]>} */
  const listDeletes = async name_prefix => {
    /** @type {Answers['listChanges']} */
    const { changes } = await get('listChanges', { name_prefix, since: end_time, limit: ChangesSearched });
    return changes.filter(change => change.action === 'delete' && mayInclude(change, name)).reverse();
  };

  const [exact] = name ? (await listDeletes(name)).filter(change => change.count === 1) : [];
  if (exact) {
    // The entry has no id, so it could also be about a later task of this name.
    /** @type {Answers['listHistory']} */
    const { runs } = await get('listHistory', { name, limit: 1 });
    if (runs[0]?.task_id === task_id) return { deletion: exact };
  }
  return { suspects: (await listDeletes('')).slice(0, MaxSuspects) };
}

/** @param {Change} change @param {string} name */
const mayInclude = ({ count = 0, name_prefix = '' }, name) =>
  count === 1 ? name === name_prefix : count > 1 && name.startsWith(name_prefix);
