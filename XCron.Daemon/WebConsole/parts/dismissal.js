// Dismisses times of a task, or of its whole chain. The node says when that needs "skip"; this module then asks.

import { ApiError, post } from '../core/api.js';
import { number, text } from '../core/language.js';
import { askFirst, confirmLoss, say, sayFailure } from '../core/notices.js';
import { words } from '../texts/outstanding.js';
import { timeOf, workOf } from './actions.js';
import { nameOf } from './runs.js';
import { stepsAround } from './steps.js';

const MaxSteps = 200;

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./actions.js').Wanted} Wanted */

/** A row with `missed` stands for the times beyond those that a task keeps. @param {Wanted[]} runs */
export const countOf = runs => runs.reduce((sum, run) => sum + (run.missed ?? 1), 0);

/** @param {Known} task @param {Wanted[]} runs One time, or all outstanding times up to the last of these. */
export async function dismiss(task, runs) {
  const last = runs[runs.length - 1];
  const isOne = runs.length === 1 && !last.missed;
  const unix = last.missed_until ?? last.scheduled_time;
  const when = timeOf(task, unix);
  const { choice, note, isChecked } = await askFirst({
    title: words.dismissTitle(number(countOf(runs)), nameOf(task)),
    loss: (isOne ? words.one : words.until)(when) + (task.in_order ? words.neverSent : words.changesNoRun),
    lines: isOne ? workOf(last) : [],
    note: words.note,
    option: task.watched && (task.predecessor || task.followers) ? words.chain : undefined,
    action: text.action.dismiss,
  });
  if (choice !== 'yes') return;
  const request = { [isOne ? 'scheduled_time' : 'until']: unix, note: note || undefined };
  await (isChecked ? dismissChain : dismissOne)(task, request, isOne ? when : words.upTo(when)).catch(sayFailure);
}

/** @param {Known} task @param {object} request @param {string} when */
async function dismissOne(task, request, when) {
  const answer = await send(task, request, when);
  if (answer?.dismissed || answer && !answer.warnings) {
    say(words.dismissed(number(answer.dismissed)) + (task.watched ? words.left(number(answer.outstanding)) : ''));
  }
  if (answer?.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
}

/**
 * The first step goes first. If the tab closes halfway, the next step owes the time, and the console shows that.
 * @param {Known} task @param {object} request @param {string} when
 */
async function dismissChain(task, request, when) {
  const { steps, isCut } = await stepsAround(task.task_id, MaxSteps);
  if (isCut) return sayFailure(words.tooLong(MaxSteps));
  let count = 0;
  for (const step of steps.filter(one => one.watched)) {
    const skip = step.predecessor && steps[0].in_order;
    const answer = await send(step, { ...request, skip }, when).catch(sayFailure);
    if (!answer) {
      if (count > 0) say(words.partly(nameOf(step)), { kind: 'warning' });
      return;
    }

    // The other warnings say that the step had nothing to dismiss, or that the next one owes the time.
    if (answer.dismissed && answer.warnings && !step.in_order) say(answer.warnings.join(' '), { kind: 'warning' });
    count += answer.dismissed;
  }
  say(words.dismissed(number(count)));
}

/**
 * @param {Known} task @param {object} request @param {string} when
 * @returns {Promise<Answers['dismissRun'] | undefined>} Nothing if the reader does not want to skip.
 */
async function send(task, request, when) {
  const body = { task_id: task.task_id, ...request };
  try {
    return await post('dismissRun', body);
  } catch (failure) {
    if (!(failure instanceof ApiError) || failure.reason !== 'skip_required') throw failure;
    const question = { title: words.skipTitle, loss: words.skipLoss(nameOf(task)), lines: [when], action: words.skip };
    return await confirmLoss(question) ? post('dismissRun', { ...body, skip: true }) : undefined;
  }
}
