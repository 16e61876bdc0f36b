// The top of a task's page: its name, its buttons, what it calls, its state, and its last and next run.

import { may } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, dateAndClock, text, time } from '../core/language.js';
import { drawMenu } from '../core/menu.js';
import { navigate } from '../core/router.js';
import { isPausedByRestore, pause, resume, zoneOf } from './actions.js';
import { backfill, changeMany, pauseWithNote, runNow } from './on-demand.js';
import { drawAction, drawLink } from './remedies.js';
import {
  drawLength, drawNextAttempt, drawSchedule, drawState, drawStatus, errorOf, holderOf, isHeld, isManual, statusOf,
  uniqueNameOf,
} from './runs.js';

const Repeating = 1;

/** @typedef {import('../core/elements.js').Content} Content */
/** @typedef {import('../pages/task.js').View} View */

/**
 * @param {Task} task @param {Run[]} runs Newest first. @param {View} view
 * @param {(task: Task) => Content} [drawPause]
 */
export function drawHeader(task, runs, view, drawPause) {
  const words = text.task;
  const isRetrying = runs.some(run => statusOf(run) === 'retrying');
  const state = isRetrying && !task.paused ? drawStatus('retrying') : drawState(task);
  const [, ...nextAttempt] = drawNextAttempt(task) || [];
  const { method, url } = task.callback;
  return h('header', { class: 'title' },
    h('div', {},
      h('h1', {}, task.title ?? uniqueNameOf(task)),
      h('p', { class: 'quiet' }, task.title && [uniqueNameOf(task), ' · '], drawSchedule(task))),
    may.operate && drawActions(task, view, isRetrying),
    h('ul', { id: 'summary' },
      drawFact(words.target, h('code', {}, method, ' ', url)),
      drawFact(text.tasks.state, state, isHeld(task) ? holderOf(task) : nextAttempt),
      drawLastRun(task, runs.find(run => run.start_time) ?? task.last_run),
      drawNextRun(task) || task.due_time && drawFact(words.dueAt, time(task.due_time, dateAndClock))),
    task.paused && drawPause && h('p', { class: 'warning' }, drawPause(task)),
    task.set && h('p', { class: 'quiet' }, words.managed(task.set)));
}

/** @param {string} label @param {Content} value @param {Content} [detail] */
const drawFact = (label, value, detail) =>
  h('li', {}, h('small', {}, label), h('p', {}, value), h('small', {}, detail));

/** The result of a one-time task is its state. @param {Task} task @param {OwnRun | null} run */
function drawLastRun(task, run) {
  if (!run) return drawFact(text.task.lastRun, text.task.none);
  const when = time(run.scheduled_time, dateAndClock);
  const result = errorOf(run) ?? drawLength(run);
  return drawFact(text.task.lastRun,
    run.run_id ? h('a', { class: 'link', href: `/runs/${run.run_id}` }, when) : when,
    [task.type === Repeating && [drawStatus(statusOf(run)), result && ' · '], result]);
}

/** @param {Task} task */
const drawNextRun = task => task.next_run_time && drawFact(
  isHeld(task) ? text.task.due : text.tasks.nextRun,
  time(task.next_run_time, dateAndClock),
  !isHeld(task) && !task.queue_paused && ahead(task.next_run_time));

/**
 * The one or two that fit the state of the task stand in front.
 * @param {Task} task @param {View} view @param {boolean} isRetrying
 */
function drawActions(task, view, isRetrying) {
  const timeZone = zoneOf(task);
  const words = text.action;
  const isAlive = mayRunAgain(task) || isManual(task);
  const all = {
    resume: task.paused && drawAction(view.after, words.resume, () => resume(task)),
    pause: !task.paused && mayRunAgain(task) && drawAction(view.after, words.pause, () => pause(task)),
    run: may.write && (task.type === Repeating || !isRetrying)
      && drawAction(view.after, words.run, () => runNow([task])),
    edit: may.write && drawLink(`/tasks/${task.task_id}/edit`, words.edit),
    range: may.write && timeZone && canBackfill(task) && drawAction(view.after, words.runRange,
      () => backfill(part => part.askAndBackfill(task, timeZone, view.chosen ?? task.last_run?.scheduled_time))),
    note: (task.paused ? isPausedByRestore(task) : mayRunAgain(task))
      && drawAction(view.after, task.paused ? words.keepPaused : words.pauseWithNote, () => pauseWithNote(task)),
    duplicate: may.write && drawLink(`/new?from=${task.task_id}`, words.duplicate),
    remove: may.write && h('button', {
      onclick: async () => await changeMany('delete', { tasks: [task] }) && navigate('/tasks'),
    }, words.remove),
  };
  const front = task.paused ? [all.resume, all.edit]
    : isManual(task) ? [all.run, all.edit]
    : isAlive ? [all.pause, all.edit]
    : [all.duplicate];
  const others = Object.values(all).filter(one => one && !front.includes(one));
  return h('div', { class: 'buttons' }, front, others.length > 0 && drawMenu(text.menu, others));
}

/** Only a cron line tells past times. The node decides for a follower. @param {Task} task */
const canBackfill = ({ type, format, only_latest, backfill: last }) =>
  type === Repeating && !only_latest && !/^\s*@(every|delay|manual)/i.test(format) && (!last || last.end_time);

/** Tasks with @after, @delay or retries go on although they have no next time. @param {Task} task */
const mayRunAgain = ({ state, next_run_time }) => next_run_time || ['scheduled', 'waiting', 'running'].includes(state);
