// What a change of a calendar does to the coming runs of its tasks, in lines for the question before it is saved.

import { h } from '../core/elements.js';
import { dateAndClock, number, text, time } from '../core/language.js';
import { zone } from '../core/zones.js';
import { words } from '../texts/calendars.js';
import { uniqueNameOf } from './runs.js';

/** @param {RunChange} change */
function drawChange({ before, after, runs }) {
  const kind = before && after ? words.moves : before ? words.drops : words.adds;
  return h('p', {}, kind, runs > 1 && words.runs(number(runs)),
    time(before, dateAndClock), before && after && ' → ', time(after, dateAndClock));
}

/** @param {CalendarEffect} effect @returns {Pick<import('../core/notices.js').Prompt, 'loss' | 'lines' | 'warning'>} */
export const describeEffect = ({ affected, runs_now, not_checked, tasks }) => ({
  loss: (affected > 0 ? words.affected(number(affected)) : not_checked ? '' : words.unaffected)
    + (not_checked ? words.notChecked(number(not_checked)) : '')
    + (tasks.length > 0 ? words.zone(zone()) : ''),
  lines: [
    ...tasks.map(task => [
      h('b', {}, uniqueNameOf(task)),
      task.paused && h('small', {}, ' ', text.state.paused),
      task.changes.map(drawChange),
      task.more && h('p', { class: 'quiet' }, words.later),
      task.runs_now && h('p', { class: 'warning' }, words.startsNow, time(task.runs_now, dateAndClock)),
    ]),
    ...affected > tasks.length ? [text.others(number(affected - tasks.length))] : [],
  ],
  warning: Boolean(runs_now) && words.startNow(number(runs_now ?? 0)),
});
