// Sends one scheduled time again. The node plans what the time needs; this module shows that, asks, and sends.

import { may, post } from '../core/api.js';
import { exact, number, text } from '../core/language.js';
import { askFirst, confirmLoss, say } from '../core/notices.js';
import { words } from '../texts/repairs.js';
import { attempt, workOf } from './actions.js';
import { nameOf } from './runs.js';

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./actions.js').Wanted} Wanted */

/**
 * The first choice after a failure. It keeps the id of the time, so the service can tell what it has already done.
 * @param {Known} task @param {Wanted} wanted
 */
export async function retry(task, { scheduled_time, missed = 1 }) {
  const request = { task_id: task.task_id, scheduled_time };

  /** @type {Answers['retryRun']} */
  const plan = await post('retryRun', { ...request, dry_run: true });
  if (!plan.preview) return say(words.existing);
  const wasSent = plan.repair === 'retry';

  // The question has the name of the button that leads to it.
  const [title, action] = !wasSent ? [words.makeUpTitle, text.send.makeUp]
    : plan.running ? [words.tryNowTitle, text.action.tryNow]
    : [words.retryTitle, text.action.retry];
  const remark = (missed > 1 ? words.onlyFirst(number(missed)) : '')
    + (plan.preview.runs[0].url_changed ? words.newUrl : '');
  const { choice } = await askFirst({
    ...describe(plan.preview, time => (wasSent ? words.retry : words.start)(time) + remark),
    title: title(nameOf(task)),
    warning: plan.warnings?.join(' '),
    action: plan.warnings ? text.action.sendAnyway : action,
    isSafe: !plan.warnings,
    other: wasSent && may.write && words.withNewId,
  });
  if (choice === 'other') await runAgain(task, { scheduled_time, run_id: plan.run_id });
  if (choice === 'yes') await start(task, 'retryRun', { ...request, plan: plan.plan });
}

/** Does the work a second time, under a new run id. @param {Known} task @param {Wanted} run */
export async function runAgain(task, { run_id }) {
  const request = { task_id: task.task_id, again: run_id };

  /** @type {Answers['runTask']} */
  const plan = await post('runTask', { ...request, dry_run: true });
  if (!plan.preview) return say(words.existing);
  const isWanted = await confirmLoss({
    ...describe(plan.preview, words.start),
    title: words.againTitle(nameOf(task)),
    warning: plan.warnings?.join(' '),
    action: text.action.again,
  });
  if (isWanted) await start(task, 'runTask', { ...request, plan: plan.plan });
}

/** @param {PlanPreview} preview @param {(time: string) => string} sends */
const describe = ({ runs: [run], effects }, sends) => ({
  loss: [sends(exact(Number(run.scheduled_time))) + (run.own_body ? words.ownBody : ''), ...effects].join(' '),
  lines: workOf(run),
});

/** @param {Known} task @param {string} call @param {object} body */
async function start(task, call, body) {
  const answer = await attempt(call, body);
  if (answer) say(answer.existing ? words.existing : text.done.started(nameOf(task)));
}
