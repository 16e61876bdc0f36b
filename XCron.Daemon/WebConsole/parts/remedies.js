// The buttons that end a problem of a run, and the line for a run that blocks others.

import { get, may } from '../core/api.js';
import { h } from '../core/elements.js';
import { text } from '../core/language.js';
import { sayFailure } from '../core/notices.js';
import { resume, resumeQueue } from './actions.js';
import { describe, drawDetails } from './findings.js';
import { dismiss, retry } from './on-demand.js';
import { runAt } from './run-list.js';
import { canTryNow, needsRepair } from './runs.js';

/** @typedef {(action: Promise<unknown>) => Promise<unknown>} After Shows the result of an action when it has ended. */

/** @param {After} after @param {string} label @param {() => Promise<unknown>} action */
export const drawAction = (after, label, action) => h('button', {
  key: label, class: [text.action.dismiss, text.action.dismissAll].includes(label) && 'plain',
  onclick: () => after(action().catch(sayFailure)),
}, label);

/** A run that has yet to start has nothing to retry. @param {Task} task @param {Run} run @param {After} after */
export function drawRemedies(task, run, after) {
  return may.operate && [
    run.cause === 'paused' ? drawAction(after, text.action.resume, () => resume(task))
      : canTryNow(run) ? drawAction(after, text.action.tryNow, () => retry(task, run))
      : needsRepair(run) && !(run.cause && run.missed) && drawAction(after, text.action.retry, () => retry(task, run)),
    drawAction(after, text.action.dismiss, () => dismiss(task, [run])),
  ];
}

/** The buttons for a run of which the node has said what to do. @param {TaskTime} run @param {After} after */
export function drawNextStep({ task_id, scheduled_time, next, queue = '', actions = [] }, after) {
  if (!task_id) return next?.action === 'create_task' && may.write && drawLink('/new', text.action.create);
  if (!may.operate || actions.length === 0) return drawLink(`/tasks/${task_id}`, text.action.open);

  /** @param {string} label @param {(task: Task) => Promise<unknown>} action */
  const button = (label, action) => drawAction(after, label, () => get('queryTask', { task_id }).then(action));

  /** The question says what the service may have done. @param {Task} task */
  const askAndDismiss = async task => {
    const { run } = await runAt(task_id, scheduled_time);
    const failure = task.open_failure?.scheduled_time === scheduled_time && task.open_failure;
    await dismiss(task, [{ ...failure, ...run, scheduled_time, missed: undefined, missed_until: undefined }]);
  };

  return actions.map(({ action }) => {
    switch (action) {
      case 'resume': return button(text.action.resume, resume);
      case 'resume_queue': return drawAction(after, text.action.resumeQueue, () => resumeQueue(queue));
      case 'retry': return button(text.action.retry, task => retry(task, { scheduled_time }));
      case 'try_now': return button(text.action.tryNow, task => retry(task, { scheduled_time }));
      case 'dismiss': return button(text.action.dismiss, askAndDismiss);
      default: return null;
    }
  });
}

/** @param {string} href @param {string} label */
export const drawLink = (href, label) => h('a', { class: 'button', href }, label);

/** @param {TaskTime} root @param {After} after @returns {import('./findings.js').Problem} */
export function holdupOf(root, after) {
  return {
    key: `${root.task_id} ${root.name} ${root.cause === 'missing' || root.scheduled_time} ${root.cause}`,
    title: describe(root, root.task_id && `/tasks/${root.task_id}`),
    details: drawDetails(root),
    buttons: drawNextStep(root, after),
    isNotice: root.next?.action === 'wait',
    hasStopped: root.parts?.stopped_retrying,
  };
}
