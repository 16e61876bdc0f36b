// Dismisses times of a task, or of its whole chain. The node plans each choice, and says when it needs "skip".

import { ApiError, get, may, post } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text } from '../core/language.js';
import { askFirst, confirmLoss, say } from '../core/notices.js';
import { words } from '../texts/outstanding.js';
import { timeOf, workOf } from './actions.js';
import { nameOf } from './runs.js';
import { lineTo } from './steps.js';

const MaxSteps = 200;

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./actions.js').Wanted} Wanted */
/** @typedef {keyof typeof words.reaches} Reach */

/** A row with `missed` stands for the times beyond those that a task keeps. @param {Wanted[]} runs */
export const countOf = runs => runs.reduce((sum, run) => sum + (run.missed ?? 1), 0);

/** @param {Known} task @param {Wanted[]} runs One time, or all outstanding times up to the last of these. */
export async function dismiss(task, runs) {
  const last = runs[runs.length - 1];
  const isOne = runs.length === 1 && !last.missed;
  const unix = last.missed_until ?? last.scheduled_time;
  const when = timeOf(task, unix);

  // The next steps of a chain in order still owe the time, and block it. So the person must say what becomes of them.
  const blocksChain = Boolean(task.in_order && task.followers);
  const nextSteps = !task.followers ? '' : blocksChain ? words.blocksChain
    : task.watched ? words.nextStepsOwe : words.nextStepsNever;
  const times = { [isOne ? 'scheduled_time' : 'until']: unix };
  const step = await planOf(task, 'step', times);
  const others = await Promise.allSettled(reachesOf(task, isOne).map(one => planOf(task, one, times)));
  const plans = [step, ...others.flatMap(other => other.status === 'fulfilled' ? [other.value] : [])];
  let chosen = blocksChain && plans.length > 1 ? undefined : step;

  /** @param {typeof step} plan */
  const drawReach = plan => h('label', { class: 'check' },
    h('input', { type: 'radio', name: 'reach', checked: plan === chosen, onclick: () => { chosen = plan; } }),
    words.reaches[plan.reach] + (plan === step ? nextSteps : ''));
  const ending = blocksChain ? words.neverSentInChain : task.in_order ? words.neverSent : words.endsRetries;
  const { choice, note } = await askFirst(() => ({
    title: words.dismissTitle(number(Math.max(step.answer.dismissed, countOf(runs))), nameOf(task)),
    loss: [(isOne ? words.one : words.until)(when) + ending, ...step.answer.preview?.effects ?? []].join(' '),
    lines: isOne ? workOf(last) : [],
    warning: plans.length === 1 && nextSteps.trim(),
    fields: plans.length > 1 && plans.map(drawReach),
    isBlocked: !chosen,
    note: words.note,
    action: text.action.dismiss,
  }));
  if (choice !== 'yes' || !chosen) return;

  const lines = [isOne ? when : words.upTo(when)];
  const skipping = { title: words.skipTitle, loss: words.skipLoss(nameOf(chosen.first)), lines, action: words.skip };
  if (chosen.request.skip && !await confirmLoss(skipping)) return;

  /** @type {Answers['dismissRun']} */
  const answer = await post('dismissRun', { ...chosen.request, plan: chosen.answer.plan, note: note || undefined });
  if (answer.dismissed || !answer.warnings) {
    // The count is that of this step alone.
    const left = task.watched && !answer.steps && !task.followers ? words.left(number(answer.outstanding)) : '';
    const isOfOneStep = chosen === step && nextSteps;
    say(words.dismissed(number(answer.dismissed)) + (isOfOneStep ? words.inThisStep + nextSteps : left));
  }
  if (answer.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
}

/** What else a dismissal can mean for the other steps of a chain. @param {Known} task @param {boolean} isOne */
function reachesOf({ watched, in_order, predecessor, followers }, isOne) {
  /** @type {Reach[]} */
  const reaches = [];
  if (followers && isOne && may.write) reaches.push('run');
  if ((watched || in_order) && (predecessor || followers)) reaches.push('dismiss');
  return reaches;
}

/** @param {Known} task @param {Reach} reach @param {object} times */
async function planOf(task, reach, times) {
  const { task_id } = task;
  const [first] = reach === 'dismiss' ? await lineTo(await get('queryTask', { task_id }), MaxSteps) : [task];
  const request = { task_id: first.task_id, ...times, followers: reach === 'step' ? undefined : reach, skip: false };

  /** @type {Answers['dismissRun']} */
  const answer = await post('dismissRun', { ...request, dry_run: true }).catch(failure => {
    if (!(failure instanceof ApiError) || failure.reason !== 'skip_required') throw failure;
    request.skip = true;
    return post('dismissRun', { ...request, dry_run: true });
  });
  return { reach, first, request, answer };
}
