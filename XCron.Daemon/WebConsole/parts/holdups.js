// The one time that holds back tasks in order. The node names it in its status, and in a task's next_repair.

import { ApiError, get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, number, text, textOf, time, zone } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { words } from '../texts/holdups.js';
import { resume } from './actions.js';
import { retry } from './on-demand.js';
import { dismiss } from './dismissal.js';
import { holdupsOf } from './findings.js';
import { runAt } from './run-list.js';
import { isBehind, linkTo, nameOf, needsRepair } from './runs.js';

const MaxShown = 5;

/** @typedef {(action: Promise<unknown>) => Promise<unknown>} After */

/** @param {TaskTime} [root] */
const keyOf = root => `${root?.task_id} ${root?.name} ${root?.cause === 'missing' || root?.scheduled_time}`;

/** @param {string} [task_id] @returns {Promise<Task | undefined>} Nothing if it was deleted meanwhile. */
const find = async task_id => task_id && get('queryTask', { task_id }).catch(failure => {
  if (!(failure instanceof ApiError)) throw failure;
});

/** @extends {Question<'holdups'>} */
export class Holdups extends Question {
  constructor() {
    super('holdups', 800);
    release('holdups');
  }

  /** @override @param {Record<string, any>} parameters `only`: the id of one task. Or `status`: for all tasks. */
  async *answers({ only, status }) {
    const task = await find(only);
    const found = task && isBehind(task) ? [{ waits_for: task.next_repair, tasks: [task] }] : holdupsOf(status);
    yield Promise.all(found.map(async ({ waits_for: root, tasks = [] }, place) =>
      ({ root, tasks, holder: place < MaxShown && root?.task_id !== only ? await find(root?.task_id) : task })));
  }

  /** Whether a time is shown or counted here. @param {Run} run */
  covers(run) {
    return this.data?.slice(0, MaxShown).some(({ root, tasks }) => keyOf(run) === keyOf(root)
      || (run.waits_for || run.cause === 'paused') && tasks.some(task => task.task_id === run.task_id));
  }

  /** @param {After} after @param {string} [timeZone] */
  draw(after, timeZone = zone()) {
    const all = this.data ?? [];
    const shown = holdStill('holdups', all.slice(0, MaxShown), ({ root }) => `${keyOf(root)} ${root.cause}`, 'main');

    /** @type {After} */
    const act = action => after(action).then(() => release('holdups'));
    return shown.length > 0 && h('div', { key: 'holdups', id: 'holdups' },
      shown.map(holdup => drawHoldup(holdup, act, timeZone)),
      all.length > MaxShown && h('p', { class: 'quiet' }, text.others(number(all.length - MaxShown))));
  }
}

/** @param {Holdup} holdup @param {After} after @param {string} timeZone */
function drawHoldup({ root, holder, tasks }, after, timeZone) {
  const { cause = 'late', scheduled_time: unix, waiting: count = 0 } = root;
  const error = holder?.open_failure?.scheduled_time === unix && holder.open_failure.error;
  return h('section', { key: keyOf(root), class: root.needs_person ? 'job stuck' : 'job' },
    h('h2', {},
      root.task_id ? h('a', { href: `/tasks/${root.task_id}?at=${unix}` }, nameOf(holder ?? root))
        : root.name ?? words.hidden,
      ' · ',
      cause === 'missing' ? words.missing : [
        time(unix, moment => dateAndClock(moment, timeZone)), timeZone !== zone() && [' ', h('small', {}, timeZone)],
        ' · ', textOf(text.cause, cause),
      ]),
    error && h('p', { class: 'error' }, error),
    h('p', {}, count > 0 ? words.waiting(number(count)) : words.willWait,
      h('strong', {}, root.needs_person ? words.person : words.trying),
      !root.task_id && root.needs_person && (root.name ? words.create : words.askOwner)),
    count > 0 && tasks.some(task => task.task_id !== root.task_id) && h('ul', { class: 'names quiet' },
      tasks.slice(0, MaxShown).map(task => h('li', {}, linkTo(task)))),
    may.write && holder && cause !== 'running' && drawButtons(root, holder, after));
}

/** @param {TaskTime} root @param {Task} holder @param {After} after */
function drawButtons(root, holder, after) {
  const wanted = { scheduled_time: root.scheduled_time };

  /** @param {string} label @param {() => Promise<unknown>} action @param {string} [kind] */
  const button = (label, action, kind) =>
    h('button', { key: label, class: kind, onclick: () => after(action()) }, label);

  // The question says what the service may have done.
  const askAndDismiss = async () => {
    const found = await runAt(holder.task_id, root.scheduled_time).catch(() => null);
    const failure = holder.open_failure?.scheduled_time === root.scheduled_time && holder.open_failure;
    await dismiss(holder, [{ ...failure, ...found?.run, ...wanted, missed: undefined, missed_until: undefined }]);
  };

  return h('div', { class: 'buttons' },
    root.cause === 'paused' ? button(text.action.resume, () => resume([holder]), 'primary')
      : needsRepair(root) ? button(text.action.retry, () => retry(holder, wanted), 'primary')
      : root.needs_person && root.cause !== 'cancelled' ? h('a', { class: 'button', href: '/queues' }, words.queue)
      : root.cause === 'retrying' && holder.in_order && button(words.tryNow, () => retry(holder, wanted)),
    button(text.action.dismiss, askAndDismiss));
}
