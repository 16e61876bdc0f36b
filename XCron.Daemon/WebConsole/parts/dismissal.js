// Dismisses times of a task, or of its whole chain. The node says when that needs "skip"; this module then asks.

import { ApiError, get, may, post } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, number, text } from '../core/language.js';
import { askFirst, confirmLoss, say, sayFailure } from '../core/notices.js';
import { words } from '../texts/outstanding.js';
import { CallsAtOnce, chunks, firstOf, timeOf, workOf } from './actions.js';
import { carryOut, planOf } from './bulk-calls.js';
import { nameOf } from './runs.js';
import { lineTo } from './steps.js';

const MaxSteps = 200;
const Once = 2;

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

  // The next steps of a chain in order still owe the time, and block it. So the person must say what becomes of them.
  const blocksChain = Boolean(task.in_order && task.followers);
  const reaches = reachesOf(task, isOne);
  let reach = blocksChain ? '' : 'step';

  /** @param {keyof typeof words.reaches} one */
  const drawReach = one => h('label', { class: 'check' },
    h('input', { type: 'radio', name: 'reach', checked: one === reach, onclick: () => { reach = one; } }),
    words.reaches[one] + (one === 'step' && blocksChain ? words.blocksChain : ''));
  const ending = blocksChain ? words.neverSentInChain : task.in_order ? words.neverSent : words.endsRetries;
  const { choice, note } = await askFirst(() => ({
    title: words.dismissTitle(number(countOf(runs)), nameOf(task)),
    loss: (isOne ? words.one : words.until)(when) + ending,
    lines: isOne ? workOf(last) : [],
    fields: reaches.length > 1 && reaches.map(drawReach),
    isBlocked: !reach,
    note: words.note,
    action: text.action.dismiss,
  }));
  if (choice !== 'yes') return;
  const request = { [isOne ? 'scheduled_time' : 'until']: unix, note: note || undefined };
  await dismissFrom(task, reach, request, isOne ? when : words.upTo(when)).catch(sayFailure);
}

/** What a dismissal can mean for the other steps of a chain. @param {Known} task @param {boolean} isOne */
function reachesOf({ watched, in_order, predecessor, followers }, isOne) {
  /** @type {(keyof typeof words.reaches)[]} */
  const reaches = ['step'];
  if (followers && isOne && may.write) reaches.push('run');
  if ((watched || in_order) && (predecessor || followers)) reaches.push('dismiss');
  return reaches;
}

/** Dismisses exactly these runs, and none that fails meanwhile. @param {Run[]} runs Failed ones, of any tasks. */
export async function dismissEach(runs) {
  if (runs.length === 0) return say(words.dismissed('0'));
  const plan = await planOf('dismiss', runs.filter(run => run.type === Once).map(run => run.task_id));
  const { choice, note } = await askFirst({
    title: words.dismissEachTitle(number(runs.length)),
    loss: words.each,
    lines: firstOf(runs.map(run => `${nameOf(run)} · ${dateAndClock(Number(run.scheduled_time))}`)),
    note: words.note,
    action: text.action.dismiss,
  });
  if (choice !== 'yes') return;

  let count = 0;
  /** @type {Set<string>} */
  const warnings = new Set();

  /** Calls about one task would refuse each other. @param {Run[]} ofTask */
  const dismissInTurn = async ofTask => {
    for (const run of ofTask) {
      const body = { task_id: run.task_id, scheduled_time: run.scheduled_time, note: note || undefined };
      const answer = await post('dismissRun', body).catch(failure => {
        if (!(failure instanceof ApiError)) throw failure;
        return { dismissed: 0, warnings: [failure.message] };
      });
      count += answer.dismissed;
      for (const warning of answer.warnings ?? []) warnings.add(nameOf(run) + text.colon + warning);
    }
  };
  try {
    const answer = await carryOut('dismiss', plan.task_ids, { note: note || undefined });
    count += answer.runs ?? 0;
    for (const warning of answer.warnings ?? []) warnings.add(warning);
    for (const task of answer.errors) warnings.add(nameOf(task) + text.colon + task.message);
    if (answer.failure) throw new Error(answer.failure);
    const periodic = Map.groupBy(runs.filter(run => run.type !== Once), run => run.task_id);
    for (const some of chunks([...periodic.values()], CallsAtOnce)) {
      await Promise.all(some.map(dismissInTurn));
    }
  } finally {
    say(words.dismissed(number(count)));
    if (warnings.size > 0) say(firstOf([...warnings]).join(' '), { kind: 'warning' });
  }
}

/** @param {Known} task @param {string} reach @param {object} request @param {string} when */
async function dismissFrom(task, reach, request, when) {
  const isChain = reach === 'dismiss';
  const [first] = isChain ? await lineTo(await get('queryTask', { task_id: task.task_id }), MaxSteps) : [task];
  const answer = await send(first, { ...request, followers: reach === 'step' ? undefined : reach }, when);
  if (answer?.dismissed || answer && !answer.warnings) {
    const left = task.watched && !isChain ? words.left(number(answer.outstanding)) : '';
    say(words.dismissed(number(answer.dismissed)) + left);
  }
  if (answer?.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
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
