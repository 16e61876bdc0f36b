// Sends scheduled times again. The node says what each time needs; this module shows that, asks, and sends.

import { ApiError, get, may, post } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, exact, number, text, textOf } from '../core/language.js';
import { askFirst, confirmLoss, say, sayFailure } from '../core/notices.js';
import { zone } from '../core/zones.js';
import { words } from '../texts/repairs.js';
import { attempt, chunks, firstOf, startsFollowers, unedited, workOf } from './actions.js';
import { carryOut, planOf as planMany } from './bulk-calls.js';
import { runAt } from './run-list.js';
import { nameOf, needsRepair } from './runs.js';

const RunsInOneCall = 1000;
const MaxLines = 200;
const Once = 2;
const PauseMs = 500;
const MaxWaitForRoomMs = 600_000;

/** The question has not counted these runs, so the result does not count them as refused. */
const NotAskedFor = ['dismissed', 'in_doubt', 'not_shown'];

/** No run has this attempt, so a make-up does not retry a run that the time has got meanwhile. */
const NoAttempt = 2 ** 31 - 1;

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./actions.js').Wanted} Wanted */

/** @param {Wanted} run */
const requestOf = ({ repair, run_id, attempt, task_id, scheduled_time }) =>
  repair === 'retry' ? { run_id, attempt: attempt || undefined } : { task_id, scheduled_time, attempt: NoAttempt };

/** @param {Known} task @param {Wanted} run @returns {Promise<Answers['retryRun'] & TaskTime>} */
const planOf = ({ task_id }, { scheduled_time }) => post('retryRun', { task_id, scheduled_time, dry_run: true });

/** @param {Known} task @param {Wanted} run */
const effectOf = (task, { own_body }) =>
  (own_body ? words.ownBody : '') + (startsFollowers(task, own_body) ? text.send.followers : '');

/**
 * The first choice after a failure. It keeps the id of the time, so the service can tell what it has already done.
 * @param {Known} task @param {Wanted} wanted
 */
export async function retry(task, wanted) {
  const plan = await planOf(task, wanted);
  if (plan.existing) return say(words.existing);
  const run = { ...wanted, ...(await runAt(task.task_id, plan.scheduled_time)).run, ...plan };
  const { missed = 1 } = wanted;
  const wasSent = plan.repair === 'retry';
  const warning = plan.dismissed ? words.dismissed : plan.warnings?.join(' ');

  // The question has the name of the button that leads to it.
  const [title, action] = !wasSent ? [words.makeUpTitle, text.send.makeUp]
    : run.status && !run.end_time ? [words.tryNowTitle, text.action.tryNow]
    : [words.retryTitle, text.action.retry];
  const { choice } = await askFirst({
    title: title(nameOf(task)),
    loss: (wasSent ? words.retry : words.start)(exact(Number(plan.scheduled_time)))
      + (missed > 1 ? words.onlyFirst(number(missed)) : '') + (run.url_changed ? words.newUrl : '')
      + effectOf(task, run),
    lines: workOf(run),
    warning,
    action: warning ? text.action.sendAnyway : action,
    isSafe: !warning,
    other: wasSent && may.write && words.withNewId,
  });
  if (choice === 'other') await runAgain(task, run);
  if (choice === 'yes') await start(task, 'retryRun', { ...requestOf(run), unless_settled: !plan.settled });
}

/** Does the work a second time, under a new run id. @param {Known} task @param {Wanted} run */
export async function runAgain(task, run) {
  const isWanted = await confirmLoss({
    title: words.againTitle(nameOf(task)),
    loss: words.start(exact(Number(run.scheduled_time))) + effectOf(task, run),
    lines: [...workOf(run), ...run.dismissed ? [words.dismissed] : []],
    warning: run.status === 'ok' ? words.succeeded : words.twice,
    action: text.action.again,
  });
  if (!isWanted) return;
  if (run.status !== 'ok' && !run.dismissed && (await planOf(task, run)).dismissed) {
    await runAgain(task, { ...run, dismissed: true });
  } else {
    await start(task, 'runTask', { task_id: task.task_id, again: run.run_id });
  }
}

/** @param {Known} task @param {string} call @param {object} body */
async function start(task, call, body) {
  const answer = (await unedited([task])).length > 0 && await attempt(call, body);
  if (answer) say(answer.existing ? words.existing : text.done.started(nameOf(task)));
  if (call === 'runTask' && answer?.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
}

/** @param {Known} task */
export const retryTask = async task => retryAll(await listAll({ task_id: task.task_id, status: 'unsettled' }), task);

/** The failed run of a one-time task, as listRuns would show it. @param {Task} task @returns {Run[]} */
function failureOf({ task_id, name, title, type, callback: { url }, open_failure: run, next_repair: next }) {
  const in_doubt = next?.next?.action === 'verify';
  const { repair, caution } = next ?? {};
  return run ? [{ ...run, task_id, name, title, type, url, repair, caution, in_doubt }] : [];
}

/** Retries the failed and the outstanding runs of these tasks. @param {Task[]} tasks */
export async function retryTasks(tasks) {
  const runs = tasks.filter(task => task.type === Once).flatMap(failureOf);
  for (const { task_id } of tasks.filter(task => task.type !== Once && task.next_repair)) {
    runs.push(...(await listAll({ task_id, status: 'unsettled' })).filter(run => run.status === 'failed' || run.cause));
  }
  await retryRuns(runs);
}

/** A single run can be sent although it is in doubt. @param {Run[]} runs */
export const retryRuns = async runs =>
  runs.length === 1 ? retry(await get('queryTask', { task_id: runs[0].task_id }), runs[0]) : retryAll(runs);

/**
 * @param {Run[]} rows Failed runs of any tasks, or the unsettled times of one.
 * @param {Known} [task] That one.
 */
async function retryAll(rows, task) {
  const shown = rows.filter(needsRepair).sort((one, other) => +one.scheduled_time - +other.scheduled_time);
  const runs = shown.filter(run => !isLeftOut(run, task));
  const late = runs.filter(run => run.caution === 'past_deadline').length;
  const doubted = runs.filter(run => run.caution).length - late;
  const warning = [
    doubted && words.doubted(number(doubted)),
    runs.length < shown.length && words.inDoubt(number(shown.length - runs.length)), late && words.late(number(late)),
  ].filter(Boolean).join(' ');
  if (runs.length === 0) return say(warning || words.nothing, { kind: 'warning' });

  const listed = await listAsShown(task ? [task] : runs.filter(run => run.type === Once));
  const count = number(runs.length);
  const lines = linesOf(shown, task);
  const { choice } = await askFirst({
    title: words.retryAllTitle(count), loss: words.retryAll, lines, warning, action: text.action.retry, isSafe: true,
    other: !task && may.write && words.withNewId,
  });
  const isWanted = choice === 'yes' || choice === 'other' && await confirmLoss({
    title: words.againAllTitle(count), loss: words.againAll, lines, warning: words.twice, action: text.action.again,
  });
  if (!isWanted || task && (await unedited([task])).length === 0) return;
  const { started, existing } = await (choice === 'yes' ? repairAll(runs, listed, task) : repeatEach(runs));
  const refused = runs.length - started - existing;
  say([
    (choice === 'yes' ? words.retrying : words.repeating)(number(started)),
    existing > 0 && words.notNeeded(number(existing)),
    refused > 0 && words.refused(number(refused)),
  ].filter(Boolean).join(' · '));
}

/**
 * The periodic runs of a list are sent by name, which the node takes for a decision about each.
 * @param {Run} run @param {Known} [task]
 */
const isLeftOut = ({ in_doubt, type, caution }, task) =>
  in_doubt || !task && type !== Once && caution && caution !== 'past_deadline';

/** The times, under what their service may have done. @param {Run[]} runs @param {Known} [task] */
function linesOf(runs, task) {
  const groups = Map.groupBy(runs, run => isLeftOut(run, task) ? words.held
    : textOf(text.work, run.work ?? (run.status === 'skipped' ? 'not_started' : 'unknown')));
  return [...groups].flatMap(([heading, some]) => [
    h('strong', {}, heading),
    ...some.slice(0, MaxLines).map(run => [
      !task && nameOf(run), dateAndClock(Number(run.scheduled_time)), zone(), run.work_detail,
    ].filter(Boolean).join(' · ')),
    ...some.length > MaxLines ? [text.others(number(some.length - MaxLines))] : [],
  ]);
}

/**
 * With these in place of their ids, the node leaves out the runs that fail while the question is open.
 * @param {{ task_id: string }[]} tasks
 */
async function listAsShown(tasks) {
  const ids = tasks.map(task => task.task_id);
  const listed = new Map((await planMany('retry', ids)).task_ids.map(one => [one.split(':')[0], one]));

  // The node says why it leaves out a task that its plan does not have.
  return ids.map(id => listed.get(id) ?? id);
}

/**
 * A list can have only some failures of a periodic task, so those are named.
 * @param {Run[]} runs @param {string[]} listed The one-time tasks, or the only task. @param {Known} [task]
 */
async function repairAll(runs, listed, task) {
  const named = task ? [] : runs.filter(run => run.type !== Once);
  const answer = await carryOut('retry', listed);
  if (answer.failure) throw new Error(answer.failure);
  const leftOut = (answer.left_out ?? []).filter(left => !NotAskedFor.includes(left.reason));
  if (leftOut.length > 0) say(firstOf(answer.warnings ?? []).join(' '), { kind: 'warning' });
  if (answer.refused) sayFailure(answer.errors[0].message);

  const started = answer.runs ?? 0;
  const notSent = answer.refused + leftOut.reduce((sum, left) => sum + left.count, 0);
  const counts = { started, existing: Math.max(0, runs.length - named.length - started - notSent) };
  await Promise.all([...Map.groupBy(named, run => run.task_id).values()].map(async ofTask => {
    // An error stops a task, so that no later time overtakes the one that was refused.
    for (const run of ofTask) counts[await repairOne(run)]++;
  }).map(ended => ended.catch(sayFailure)));
  return counts;
}

/** Waits until the task has room for it. @param {Run} run @returns {Promise<'started' | 'existing'>} */
async function repairOne(run) {
  for (let waitedMs = 0; ; waitedMs += PauseMs + waitedMs / 4) {
    try {
      return (await post('retryRun', { ...requestOf(run), unless_settled: true })).existing ? 'existing' : 'started';
    } catch (failure) {
      const reason = failure instanceof ApiError && failure.reason;
      if (reason === 'time_settled') return 'existing';
      if (reason !== 'limit_reached') throw failure;
    }
    if (waitedMs > MaxWaitForRoomMs) throw new Error(words.noRoom);
    if (waitedMs === 0) say(words.waiting, { kind: 'warning' });
    await new Promise(resolve => setTimeout(resolve, PauseMs + waitedMs / 4));
  }
}

/** runFailed also sends a dismissed run if it is named, so this looks at the runs again. @param {Run[]} runs */
async function repeatEach(runs) {
  const current = (await listAll({ status: 'failed' })).filter(run => needsRepair(run) && !run.in_doubt);
  const allowed = new Set(current.map(run => run.run_id));
  const ids = runs.map(run => run.run_id).filter(id => allowed.has(id));
  const counts = { started: 0, existing: runs.length - ids.length };
  for (const run_ids of chunks(ids, RunsInOneCall)) {
    const answer = await attempt('runFailed', { run_ids });
    if (!answer) break;
    counts.started += answer.started;
    counts.existing += answer.existing;
    if (answer.refused) sayFailure(answer.errors[0].message);
  }
  return counts;
}

/** @param {Record<string, string>} filter */
async function listAll(filter) {
  /** @type {Run[]} */
  const runs = [];
  for (let cursor; cursor !== null;) {
    /** @type {Answers['listRuns']} */
    const page = await get('listRuns', { ...filter, cursor, limit: RunsInOneCall });
    runs.push(...page.runs);
    cursor = page.next_cursor;
  }
  return runs;
}
