// The runs of one task that need a person. Each stands here with its buttons, and not among the other runs.

import { may } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { drawAdvice, drawProblems } from './findings.js';
import { changeMany, dismiss } from './on-demand.js';
import { drawAction, drawRemedies, holdupOf } from './remedies.js';
import { covers, drawRuns, Runs } from './run-list.js';
import { canTryNow, isBehind, needsRepair } from './runs.js';

/** A task keeps 1,000 times, and one more row counts the older ones. */
const MaxOutstanding = 1001;
const Rows = 5;

/** @param {import('../pages/task.js').View} view */
export function openAttention(view) {
  const outstanding = new Runs('listRuns', 800);
  let rows = Rows;
  ['attention', 'problems'].forEach(release);

  const showMore = () => {
    rows *= 4;
    release('attention');
    redraw();
  };

  /** @param {Task} task */
  const owedBy = task => task.outstanding && outstanding.data?.runs || [];

  return {
    /** @param {Task} task @param {'ask' | 'refresh'} how */
    load: ({ task_id, outstanding: count }, how) => (count || outstanding.data?.runs.length)
      && outstanding[how]({ task_id, status: 'outstanding', limit: MaxOutstanding }),

    /** Oldest first. Null until they are known. @param {Task} task */
    owed: task => task.outstanding && !outstanding.data ? null : owedBy(task),

    /** The chosen time has a box of its own. @param {Task} task @param {Run[]} known Its runs, newest first. */
    find: (task, known) => runsOf(task, known, owedBy(task)).filter(run => !view.chosen || !covers(run, view.chosen)),

    /** @param {Task} task @param {Run[]} runs Those of find(). */
    draw(task, runs) {
      const root = isBehind(task) ? task.next_repair : undefined;
      const isListed = root?.task_id === task.task_id && runs.some(run => covers(run, root.scheduled_time));
      const owed = owedBy(task);
      const list = drawRuns('attention', runs.slice(0, rows), {
        area: 'main', drawButton: run => h('div', { class: 'buttons' }, drawRemedies(task, run, view.after)),
      });
      return [
        outstanding.error && h('p', { class: 'error' }, outstanding.error),
        drawProblems(holdStill('problems', root && !isListed ? [holdupOf(root, view.after)] : [], one => one.key)),
        list.children.length > 0 && h('section', { key: 'attention', class: 'attention' },
          h('header', {},
            h('h2', {}, text.task.attention(number(runs.length))),
            may.operate && Math.max(runs.length, owed.length) > 1 && h('div', { class: 'buttons' },
              !task.in_order && runs.some(needsRepair) && drawRetryAll(task, view),
              drawAction(view.after, text.action.dismissAll,
                () => owed.length >= runs.length ? dismiss(task, owed) : changeMany('dismiss', { runs })))),
          isListed && drawAdvice(root),
          list,
          runs.length > rows && h('button', { class: 'more', onclick: showMore }, text.more)),
      ];
    },
  };
}

/** @param {Task} task @param {import('../pages/task.js').View} view */
export const drawRetryAll = (task, view) =>
  drawAction(view.after, text.failures.retryAll, () => changeMany('retry', { tasks: [task] }));

/**
 * A task with done_within owes each run, so its oldest comes first. For any other, only the failures since its last
 * success count, and the latest comes first.
 * @param {Task} task @param {Run[]} known @param {Run[]} owed
 */
function runsOf(task, known, owed) {
  const { task_id, name, type, callback: { url }, open_failure: failure, next_repair: next, watched } = task;
  const success = Math.max(...known.filter(run => run.status === 'ok').map(run => Number(run.scheduled_time)));

  /** @param {Run} run */
  const counts = run => !run.dismissed && (canTryNow(run)
    || run.run_id === failure?.run_id || run.run_id && needsRepair(run)
      && (watched || run.run_id === next?.run_id || failure && Number(run.scheduled_time) > success));

  const isForgotten = failure && !known.some(run => run.run_id === failure.run_id);
  const forgotten = isForgotten ? [{ ...failure, task_id, name, type, url, repair: next?.repair }] : [];

  /** @type {Map<string, Run>} */
  const byTime = new Map([...forgotten, ...known.filter(counts).reverse()].map(run => [run.scheduled_time, run]));

  // A run that only waits for its turn is a consequence of the run that blocks it.
  for (const run of owed.filter(one => !one.waits_for || !isBehind(task))) {
    byTime.set(run.scheduled_time, { ...byTime.get(run.scheduled_time), ...run });
  }
  const oldestFirst = [...byTime.values()].sort((one, other) => +one.scheduled_time - +other.scheduled_time);
  return watched ? oldestFirst : oldestFirst.reverse();
}
