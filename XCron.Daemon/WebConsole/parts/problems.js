// The one list of what needs a person: a line for each cause, each task and each family, with its action.

import { ApiError, get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text, time } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { words } from '../texts/problems.js';
import { resumeQueue } from './actions.js';
import { drawProblems, findingsOf, holdupsOf, isTotal, problemOf } from './findings.js';
import { backfill, repair } from './on-demand.js';
import { outageOf } from './outages.js';
import { causeOf, drawAction, drawLink, drawNextStep, drawRemedies, familyProblemOf, holdupOf } from './remedies.js';
import { errorOf, isBehind, isWaitedFor, linkTo, needsRepair } from './runs.js';

const Rows = 8;
const MaxTasks = 20;
const RunsRead = 200;
const Repeating = 1;

/** @typedef {import('./findings.js').Problem} Problem */
/** @typedef {import('./remedies.js').After} After */

/** @param {unknown} failure Nothing is returned for a task that was deleted meanwhile. */
function ignoreRefusal(failure) {
  if (!(failure instanceof ApiError)) throw failure;
}

/** Status only counts the tasks that are failing or outstanding. This finds them. @extends {Question<'troubles'>} */
export class Problems extends Question {
  #showsAll = false;

  constructor() {
    super('troubles', 800);
    release('problems');
  }

  /** @override @param {Record<string, any>} parameters `totals` of the status, and the `incidents`. */
  async *answers({ totals, incidents }) {
    const has = (kind = '') => totals.some((/** @type {Finding} */ total) => total.kind === kind);
    const failed = { last_run: 'failed' };

    /** @type {[Answers['listTasks'] | null, Answers['listFamilies'] | null, Answers['listRuns'] | null]} */
    const [failing, families, outstanding] = await Promise.all([
      has('tasks_failing') ? get('listTasks', { ...failed, type: Repeating, order: 'last_failure' }) : null,
      has('tasks_failing') ? get('listFamilies', failed) : null,
      has('runs_outstanding') ? get('listRuns', { status: 'outstanding', limit: RunsRead }) : null,
    ]);

    // One task can fill the list of outstanding runs, and a failed run by hand is in neither list.
    /** @type {string[]} */
    const ids = [...new Set([
      ...outstanding?.runs ?? [], ...totals.map((/** @type {Finding} */ total) => total.run),
      ...totals.length ? incidents.filter((/** @type {Incident} */ one) => !one.family) : [], ...failing?.tasks ?? [],
    ].map(about => about?.task_id).filter(Boolean))];

    /** @param {string} task_id @returns {Promise<Trouble>} */
    const troubleOf = async task_id => {
      const task = failing?.tasks.find(one => one.task_id === task_id) ?? await get('queryTask', { task_id });
      const late = !task.outstanding ? undefined : outstanding?.runs.find(run => run.task_id === task_id)
        ?? (await get('listRuns', { task_id, status: 'outstanding', limit: 1 })).runs[0];
      return { task, late };
    };
    const found = await Promise.all(ids.slice(0, MaxTasks).map(id => troubleOf(id).catch(ignoreRefusal)));
    const hasMore = ids.length > MaxTasks || Number(families?.families.length) > MaxTasks;
    yield { tasks: found.filter(one => one?.task.type === Repeating), families, hasMore };
  }

  /** @param {Answers['status'] | null} status @param {Endpoint[]} endpoints @param {After} after */
  list(status, endpoints, after) {
    const outages = endpoints.filter(isWaitedFor);
    const causes = findingsOf(status).filter(found => !found.caused_by && found.kind !== 'join_missing'
      && (found.next || status?.problems.includes(found))
      && !outages.some(outage => outage.endpoint === found.endpoint));
    const ofTasks = [
      ...ownTroubles(status, this.data?.tasks ?? []).map(trouble => taskProblemOf(trouble, after)),
      ...this.data?.families?.families.slice(0, MaxTasks).map(family => familyProblemOf(family, after)) ?? [],
    ];

    /** @type {Problem[]} */
    const all = [
      ...causes.filter(found => !isTotal(found) || this.isAnswered && ofTasks.length === 0)
        .map(found => found.waits_for ? holdupOf(found.waits_for, after) : findingProblemOf(status, found, after)),
      ...outages.map(outageOf),
      ...ofTasks,
    ];
    return all.sort((one, other) => Number(Boolean(one.isNotice)) - Number(Boolean(other.isNotice)));
  }

  /** @param {Problem[]} all */
  draw(all) {
    const showAll = () => {
      this.#showsAll = true;
      release('problems');
      redraw();
    };

    // The list is above everything else, so it would move the whole page.
    const shown = holdStill('problems', this.#showsAll ? all : all.slice(0, Rows), ({ key }) => key, 'main');
    return [
      drawProblems(shown),
      this.error && h('p', { class: 'error' }, this.error),
      !this.#showsAll && all.length > Rows ? h('button', { class: 'more', onclick: showAll }, text.more)
        : this.data?.hasMore && h('p', { class: 'more' }, drawLink('/failures', words.allFailures)),
    ];
  }
}

/**
 * Leaves out the tasks whose trouble has its cause in another line.
 * @param {Answers['status'] | null} status @param {Trouble[]} troubles
 */
function ownTroubles(status, troubles) {
  const all = findingsOf(status);
  const named = all.map(found => (found.waits_for ?? found.backfill?.run)?.task_id);
  const isLateForOthers = all.some(found => found.kind === 'runs_outstanding' && found.caused_by);
  return troubles.filter(({ task, late }) => {
    if (named.includes(task.task_id) || isBehind(task) && holdupsOf(status).length > 0) return false;
    if (task.open_failure || !late && task.next_repair || late?.status === 'failed') return true;
    return late && !isLateForOthers && !troubles.some(
      other => other.task.task_id === task.predecessor && other.late?.scheduled_time === late.scheduled_time);
  }).sort((one, other) =>
    Number(!one.task.watched) - Number(!other.task.watched) || one.task.task_id.localeCompare(other.task.task_id));
}

/** @param {Trouble} trouble @param {After} after @returns {Problem} */
function taskProblemOf({ task, late }, after) {
  const { outstanding = 0, next_repair: next, open_failure: failure } = task;
  const run = late ?? next ?? failure;
  return {
    key: `${task.task_id} ${late?.cause}`,
    title: [linkTo(task), ' ', h('span', { class: 'error' }, late ? causeOf(late) : errorOf(failure ?? next))],
    details: h('p', {},
      outstanding > 1 ? words.oldest(number(outstanding)) : late ? words.outstanding : words.runOf,
      time(run?.scheduled_time), next?.next?.text && [' · ', next.next.text]),
    buttons: [
      may.operate && outstanding > 1 && needsRepair(late) && late?.cause !== 'paused'
        && drawAction(after, text.failures.retryAll, () => repair(part => part.retryTask(task))),
      late ? drawRemedies(task, late, after)
        : run && drawNextStep(next ?? { task_id: task.task_id, scheduled_time: run.scheduled_time }, after),
    ],
  };
}

/**
 * A command is shown only where no button does its work.
 * @param {Answers['status'] | null} status @param {Finding} found @param {After} after @returns {Problem}
 */
function findingProblemOf(status, found, after) {
  const { next, name = '', backfill: stopped } = found;
  const run = found.run ?? stopped?.run;
  const buttons = run ? drawNextStep(run, after)
    : next?.action === 'resume_queue'
      ? may.operate && drawAction(after, text.action.resumeQueue, () => resumeQueue(name))
      : next?.action === 'continue_backfill' && stopped && may.write
        && drawAction(after, text.action.goOn, () => backfill(part => part.goOn(stopped)));
  const needsCommand = !buttons && ['restore', 'rewind', 'resume'].includes(next?.action ?? '');
  return { ...problemOf(status, found, needsCommand), buttons: buttons || drawPlace(found) };
}

/** The page on which a person goes on. @param {Finding} found */
function drawPlace({ kind, name = '', tasks = [] }) {
  const own = encodeURIComponent(name);
  switch (kind) {
    case 'runs_retrying': return drawLink(`/tasks?family=${own}&type=2&state=retrying`, words.showTasks);
    case 'restore_unfinished': return drawLink('/tasks?state=paused&paused_by=restore&type=1', words.showTasks);
    case 'calendar_ending': return drawLink(`/calendars?name=${own}`, words.openCalendar);
    case 'queue_paused': return drawLink('/queues', text.queues.title);
    case 'alerts_undeliverable': return drawLink('/alerts', text.alerts.title);
    case 'failures_dropped':
    case 'tasks_failing': return drawLink('/failures?days=30', words.allFailures);
    default: return tasks.length > 0 ? drawLink(`/tasks/${tasks[0].task_id}`, text.action.open)
      : !may.names && drawLink('/cluster', words.openCluster);
  }
}
