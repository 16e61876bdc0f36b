// Asks why tasks are paused, and until when. The plain Pause does not ask.

import { h } from '../core/elements.js';
import { now, text } from '../core/language.js';
import { askFirst } from '../core/notices.js';
import { fromWallTime, zone } from '../core/zones.js';
import { words } from '../texts/changes.js';
import { isPausedByRestore, pause } from './actions.js';
import { nameOf } from './runs.js';

/** Without a limit, the field takes years of six digits. */
const LastWallTime = '9999-12-31T23:59';

/** @param {import('./actions.js').Known} task */
export async function askAndPause(task) {
  const fields = await askForNote(nameOf(task), isPausedByRestore(task));
  if (fields) await pause(task, fields);
}

/**
 * @param {string} what @param {boolean} takesOver Whether a restore has paused one of the tasks.
 * @returns {Promise<{ note?: string, until?: string } | undefined>} The fields of the call. Nothing after Cancel.
 */
export async function askForNote(what, takesOver) {
  /** @type {string | undefined} */
  let until;
  const isPast = () => Number(until) <= now();

  /** @param {any} event */
  const setEnd = ({ target }) => { until = target.value ? String(fromWallTime(target.value)) : undefined; };
  const { choice, note } = await askFirst(() => ({
    title: words.pauseTitle(what),
    loss: words.othersSee + (takesOver ? words.takenOver : ''),
    fields: h('label', { class: 'field' }, words.resumeAt(zone()),
      h('input', { type: 'datetime-local', max: LastWallTime, oninput: setEnd, 'aria-invalid': isPast() && 'true' }),
      isPast() && h('p', { class: 'error', role: 'alert' }, words.hasPassed)),
    isBlocked: isPast(),
    note: words.why,
    action: text.action.pause,
    isSafe: true,
  }));
  return choice === 'yes' ? { note: note || undefined, until } : undefined;
}
