// The buttons that end a problem of a run, and the lines for a run that blocks others and for a failed family.

import { get, may } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text, textOf } from '../core/language.js';
import { sayFailure } from '../core/notices.js';
import { resume, resumeQueue } from './actions.js';
import { drawAdvice } from './findings.js';
import { dismiss, dismissEach, repair, retry } from './on-demand.js';
import { runAt } from './run-list.js';
import { errorOf, linkTo, needsRepair, statusOf } from './runs.js';

/** @typedef {(action: Promise<unknown>) => Promise<unknown>} After Shows the result of an action when it has ended. */

/** @param {After} after @param {string} label @param {() => Promise<unknown>} action */
export const drawAction = (after, label, action) => h('button', {
  key: label, class: [text.action.dismiss, text.action.dismissAll].includes(label) && 'plain',
  onclick: () => after(action().catch(sayFailure)),
}, label);

/** Why a run is outstanding. @param {Run} run */
export function causeOf(run) {
  if (run.missed) return text.runs.tooOld;
  const detail = [run.work_detail, errorOf(run)].filter(Boolean).join(' · ');
  return (run.cause ? textOf(text.cause, run.cause) : '') + (detail && text.colon + detail);
}

/** A run that has yet to start has nothing to retry. @param {Task} task @param {Run} run @param {After} after */
export function drawRemedies(task, run, after) {
  const isRetrying = statusOf(run) === 'retrying' && (task.in_order || task.retry.for);
  return may.operate && [
    run.cause === 'paused' ? drawAction(after, text.action.resume, () => resume([task]))
      : isRetrying ? drawAction(after, text.action.tryNow, () => retry(task, run))
      : needsRepair(run) && !(run.cause && run.missed) && drawAction(after, text.action.retry, () => retry(task, run)),
    drawAction(after, text.action.dismiss, () => dismiss(task, [run])),
  ];
}

/** The buttons for a run of which the node has said what to do. @param {TaskTime} run @param {After} after */
export function drawNextStep({ task_id, scheduled_time, next, cause, queue = '', blocks }, after) {
  if (!task_id) return next?.action === 'create_task' && may.write && drawLink('/new', text.action.create);
  if (!may.operate || cause === 'running') return drawLink(`/tasks/${task_id}`, text.action.open);

  /** @param {string} label @param {(task: Task) => Promise<unknown>} action */
  const button = (label, action) => drawAction(after, label, () => get('queryTask', { task_id }).then(action));

  /** The question says what the service may have done. @param {Task} task */
  const askAndDismiss = async task => {
    const { run } = await runAt(task_id, scheduled_time);
    const failure = task.open_failure?.scheduled_time === scheduled_time && task.open_failure;
    await dismiss(task, [{ ...failure, ...run, scheduled_time, missed: undefined, missed_until: undefined }]);
  };

  const action = next?.action;
  return [
    action === 'resume' && button(text.action.resume, task => resume([task])),
    action === 'resume_queue' && drawAction(after, text.action.resumeQueue, () => resumeQueue(queue)),
    (action === 'retry' || action === 'verify') && button(text.action.retry, task => retry(task, { scheduled_time })),
    action === 'fix_service' && blocks && button(text.action.tryNow, task => retry(task, { scheduled_time })),
    button(text.action.dismiss, askAndDismiss),
  ];
}

/** @param {string} href @param {string} label */
export const drawLink = (href, label) => h('a', { class: 'button', href }, label);

/** @param {TaskTime} root @param {After} after @returns {import('./findings.js').Problem} */
export function holdupOf(root, after) {
  const [title] = (root.message ?? root.name ?? '').split('\n');
  return {
    key: `${root.task_id} ${root.name} ${root.cause === 'missing' || root.scheduled_time} ${root.cause}`,
    title: root.task_id ? h('a', { class: 'name', href: `/tasks/${root.task_id}` }, title) : title,
    details: drawAdvice({ message: root.message }),
    buttons: drawNextStep(root, after),
    isNotice: root.next?.action === 'wait',
  };
}

/** @param {Family} about @param {After} after @returns {import('./findings.js').Problem} */
export function familyProblemOf(about, after) {
  const { family, failing, task_id, name } = about;
  const href = `/tasks?family=${encodeURIComponent(family)}&state=last_run_failed`;
  return {
    key: `family ${family}`,
    title: [
      task_id ? linkTo({ task_id, name, url: family }) : h('a', { class: 'name', href }, family), ' ',
      h('span', { class: 'error' }, errorOf(about)),
    ],
    details: h('p', {}, text.families.failed(number(failing))),
    buttons: may.operate && [
      drawAction(after, task_id ? text.action.retry : text.failures.retryAll,
        () => repair(async part => part.retryTasks(await part.failedOf(family), family))),
      drawAction(after, task_id ? text.action.dismiss : text.action.dismissAll,
        () => repair(async part => dismissEach((await part.failedOf(family)).flatMap(part.failureOf)))),
    ],
  };
}
