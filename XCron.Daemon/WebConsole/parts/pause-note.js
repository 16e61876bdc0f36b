// Asks why tasks are paused, and until when. The plain Pause does not ask.

import { h } from '../core/elements.js';
import { now, text } from '../core/language.js';
import { askFirst } from '../core/notices.js';
import { zone } from '../core/zones.js';
import { words } from '../texts/changes.js';
import { isPausedByRestore, named, pause } from './actions.js';
import { moment } from './task-request.js';

/** @param {import('./actions.js').Known[]} tasks */
export async function askAndPause(tasks) {
  /** @type {string | undefined} */
  let until;
  const isPast = () => Number(until) <= now();

  /** @param {any} event */
  const setEnd = ({ target }) => { until = target.value ? moment.read(target.value) : undefined; };
  const { choice, note } = await askFirst(() => ({
    title: words.pauseTitle(named(tasks)),
    loss: words.othersSee + (tasks.some(isPausedByRestore) ? words.takenOver : ''),
    fields: h('label', { class: 'field' }, words.resumeAt(zone()),
      h('input', { type: 'datetime-local', oninput: setEnd, 'aria-invalid': isPast() && 'true' }),
      isPast() && h('p', { class: 'error', role: 'alert' }, words.hasPassed)),
    isBlocked: isPast(),
    note: words.why,
    action: text.action.pause,
    isSafe: true,
  }));
  return choice === 'yes' && pause(tasks, () => ({ note: note || undefined, until }));
}
