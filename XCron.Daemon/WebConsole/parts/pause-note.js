// Asks why tasks are paused. The plain Pause does not ask.

import { text } from '../core/language.js';
import { askFirst } from '../core/notices.js';
import { words } from '../texts/changes.js';
import { isPausedByRestore, named, pause } from './actions.js';

/** @param {import('./actions.js').Known[]} tasks */
export async function askAndPause(tasks) {
  const { choice, note } = await askFirst({
    title: words.pauseTitle(named(tasks)),
    loss: words.othersSee + (tasks.some(isPausedByRestore) ? words.takenOver : ''),
    note: words.why,
    action: text.action.pause,
    isSafe: true,
  });
  return choice === 'yes' && pause(tasks, () => note);
}
