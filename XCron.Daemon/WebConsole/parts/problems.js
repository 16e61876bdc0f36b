// The items of /xcron/status as lines with buttons. The node decides what is wrong, and what can be done about it.

import { get, may } from '../core/api.js';
import { h } from '../core/elements.js';
import { text, textOf, time } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { words } from '../texts/problems.js';
import { resume, resumeQueue } from './actions.js';
import { drawProblems, findingsOf, problemOf } from './findings.js';
import { backfill, changeMany } from './on-demand.js';
import { drawAction, drawLink, drawNextStep } from './remedies.js';
import { linkTo } from './runs.js';

const Rows = 8;

/** @typedef {import('./remedies.js').After} After */

export class Problems {
  #showsAll = false;

  constructor() {
    release('problems');
  }

  /** @param {Answers['status'] | null} status @param {After} after */
  draw(status, after) {
    const all = findingsOf(status).filter(found => !found.caused_by).map(found => lineOf(status, found, after));
    const showAll = () => {
      this.#showsAll = true;
      release('problems');
      redraw();
    };

    // The list is above everything else, so it would move the whole page.
    const shown = holdStill('problems', this.#showsAll ? all : all.slice(0, Rows), ({ key }) => key, 'main');
    return [
      drawProblems(shown),
      !this.#showsAll && all.length > Rows && h('button', { class: 'more', onclick: showAll }, text.more),
    ];
  }
}

/**
 * @param {Answers['status'] | null} status @param {Finding} found @param {After} after
 * @returns {import('./findings.js').Problem}
 */
export function lineOf(status, found, after) {
  const { kind, match, family = match, tasks = [] } = found;
  const run = runOf(found);
  const href = found.page && (family || run?.task_id) && `/${found.page}`;
  const list = !family && !run && tasks.length > 0
    && h('ul', { class: 'lines' }, tasks.map(task => drawTask(task, kind, after)));
  const buttons = [drawButtons(found, after), run && drawNextStep(run, after)].flat().filter(Boolean);
  const looksFirst = may.operate && found.next?.action === 'inspect' && Boolean(found.actions?.length);
  const place = (looksFirst || buttons.length === 0) && drawPlace(found);
  return { ...problemOf(status, found, href, list), buttons: [place, buttons] };
}

/** A line that only leads to the page with the buttons. @param {Answers['status']} status @param {Finding} found */
export const linkedLineOf = (status, found) =>
  ({ ...problemOf(status, found), buttons: drawPlace(found) });

/** The run of a family is only an example. @param {Finding} found */
const runOf = ({ match, family = match, run, waits_for, backfill }) =>
  family ? undefined : run ?? waits_for ?? backfill?.run;

/** @param {FoundTask} task @param {string} kind @param {After} after */
const drawTask = (task, kind, after) => h('li', { key: task.task_id },
  linkTo(task),
  task.detail && h('bdi', { class: 'quiet' }, task.detail),
  h('span', { class: 'end' },
    task.since && h('small', {}, text.alerts.since, time(task.since)),
    may.operate && kind === 'tasks_paused' && drawAction(after, text.action.resume,
      () => get('queryTask', { task_id: task.task_id }).then(resume))));

/** The actions that are about more than one run. @param {Finding} found @param {After} after */
function drawButtons(found, after) {
  const { name = '', match, family = match, run, waits_for, backfill: stopped, actions = [] } = found;
  const isOfRun = !family && Boolean(run ?? waits_for ?? stopped?.run);

  /** @param {'retry' | 'dismiss' | 'resume'} action @param {string} label @param {ActionFilter} [filter] */
  const forFamily = (action, label, filter) =>
    filter && drawAction(after, label, () => changeMany(action, { filter, found }));

  const retryTask = () => changeMany('retry', { filter: { task_ids: [run?.task_id] } });
  const tryNow = () => changeMany('retry', { filter: { task_ids: [found.tasks?.[0].task_id], state: 'retrying' } });
  return (may.operate ? actions : []).map(({ action, filter }) => {
    switch (action) {
      case 'retry_all':
        return forFamily('retry', text.failures.retryAll, filter)
          || drawAction(after, text.failures.retryAll, retryTask);
      case 'try_now': return !isOfRun && drawAction(after, text.action.tryNow, tryNow);
      case 'dismiss_all': return forFamily('dismiss', text.action.dismissAll, filter);
      case 'resume_all': return forFamily('resume', words.resumeAll, filter);
      case 'resume_queue': return !isOfRun && drawAction(after, text.action.resumeQueue, () => resumeQueue(name));
      case 'continue_backfill':
        return may.write && stopped && drawAction(after, text.action.goOn, () => backfill(part => part.goOn(stopped)));
      default: return null;
    }
  });
}

/** The page on which a person goes on. A team does not see the cluster. @param {Finding} found */
function drawPlace({ page }) {
  if (!page || (page === 'cluster' && may.names)) return null;
  const [path] = page.split('?');
  return drawLink(`/${page}`, path in words.pages ? textOf(words.pages, path) : text.action.open);
}
