// The line for a service that is down, and then for catching up with its runs.

import { h } from '../core/elements.js';
import { number, text, time } from '../core/language.js';
import { words } from '../texts/problems.js';
import { drawLink } from './remedies.js';
import { addressOf, errorOf } from './runs.js';

/** Milliseconds. If an endpoint had no line for so long, its next one is another outage. */
const ForgottenAfter = 60_000;

/** @type {Map<string, { most: number, seenAt: number }>} The most runs that this tab has seen waiting. */
const backlogs = new Map();

/** @param {Endpoint} about @returns {import('./findings.js').Problem} */
export function outageOf(about) {
  const { endpoint, state, waiting, waiting_since: since } = about;
  backlogs.forEach(({ seenAt }, name) => performance.now() - seenAt > ForgottenAfter && backlogs.delete(name));
  const most = Math.max(waiting, backlogs.get(endpoint)?.most ?? 0);
  backlogs.set(endpoint, { most, seenAt: performance.now() });

  const isDown = state === 'backing_off';
  return {
    key: `outage ${endpoint}`,
    title: isDown ? [words.down(addressOf(about)), ' ', h('span', { class: 'error' }, errorOf(about))]
      : words.catchingUp(addressOf(about)),
    details: h('p', {},
      !isDown && [h('progress', { value: 1 - waiting / most, 'aria-label': text.job.progress }), ' '],
      isDown ? words.waiting(number(waiting)) : words.left(number(waiting), number(most)), time(since), ' · ',
      isDown ? words.backsOff : words.nothingToDo),
    buttons: drawLink('/services', words.openServices),
    isNotice: !isDown,
  };
}
