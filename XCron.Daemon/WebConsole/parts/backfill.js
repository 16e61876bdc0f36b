// Runs a range of days with all their steps. The node plans it; this module asks, shows the plan, and sends it.

import { post } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, number, text } from '../core/language.js';
import { askFirst, confirmLoss, say } from '../core/notices.js';
import { toWallTime } from '../core/zones.js';
import { words } from '../texts/backfill.js';

const DayMs = 86_400_000;

/** @param {Task} task The first step. @param {string} timeZone Of its chain. @param {string} [at] Suggested. */
export async function askAndBackfill(task, timeZone, at) {
  const date = at ? toWallTime(Number(at), timeZone).slice(0, 10) : '';
  const range = { from: date, to: date };

  /** @param {'from' | 'to'} end */
  const drawDate = end => h('label', { class: 'field' }, words[end], h('input', {
    type: 'date', value: range[end],
    oninput: (/** @type {Event} */ event) => { range[end] = /** @type {HTMLInputElement} */ (event.target).value; },
  }));

  const { choice, isChecked } = await askFirst(() => ({
    title: words.title(task.name ?? task.task_id),
    loss: words.explanation(timeZone),
    fields: [drawDate('from'), drawDate('to')],
    isBlocked: !range.from || range.to < range.from,
    option: words.again,
    action: words.showPlan,
    isSafe: true,
  }));
  if (choice !== 'yes') return;
  const next = new Date(Date.parse(range.to) + DayMs).toISOString().slice(0, 10);
  const [since, until] = [range.from, next].map(day => `${day} 00:00 ${timeZone}`);
  await confirmAndSend({ task_id: task.task_id, since, until, again: isChecked }, timeZone);
}

/** @param {Backfill} backfill One that a pause or a restore has stopped. */
export const goOn = ({ task_id, since, until, again = false, timezone }) =>
  confirmAndSend({ task_id, since, until, again }, timezone);

/** @param {Backfill} backfill */
export async function cancel({ task_id }) {
  const { plan, warnings = [], existing } = await post('backfill', { task_id, cancel: true, dry_run: true });
  if (existing || !await confirmLoss({ title: words.cancelTitle, loss: warnings.join(' '), action: words.cancel })) {
    return;
  }
  await post('backfill', { task_id, cancel: true, plan });
}

/** @param {{ task_id: string, since: string, until: string, again: boolean }} request @param {string} timeZone */
async function confirmAndSend(request, timeZone) {
  /** @type {Answers['backfill']} */
  const { plan, times, steps, warnings = [] } = await post('backfill', { ...request, dry_run: true });
  if (!plan) return say([words.nothing, ...warnings].join(' '), { kind: 'warning' });
  const [first, last] = [times[0], times.at(-1)].map(unix => dateAndClock(Number(unix), timeZone));
  const isWanted = await confirmLoss({
    title: words.sendTitle(number(steps.reduce((sum, step) => sum + step.runs, 0))),
    loss: `${first === last ? first : `${first} – ${last}`} (${timeZone})`,
    lines: [...steps.map(step => `${step.name ?? step.task_id}: ${number(step.runs)}`), ...warnings],
    warning: request.again && words.twice,
    action: request.again ? text.action.again : words.send,
    isSafe: !request.again,
  });
  if (!isWanted) return;
  await post('backfill', { ...request, plan });
  say(words.started);
}
