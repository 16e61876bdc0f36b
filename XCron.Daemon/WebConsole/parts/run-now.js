// "Run now": one more run, for the current time. For one repeating task, it can get a body of its own. A one-time task
// that waits for its time gets no second run: its own run is moved to now.

import { ApiError, get, post } from '../core/api.js';
import { h } from '../core/elements.js';
import { exact, now, number, text } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { words } from '../texts/run-now.js';
import { attempt, firstOf, named } from './actions.js';
import { choice, textArea } from './form.js';
import { retry } from './on-demand.js';
import { nameOf } from './runs.js';
import { switchBody, valuesOf } from './task-request.js';

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./task-request.js').Values} Values */

/** @typedef {{ task: Known, call: string, request: object, plan?: Answers['runTask'] }} Start */

const Repeating = 1;
const OneTime = 2;

/** After these errors, the question must not invite a second run. */
const MayHaveStarted = ['outcome_unknown', 'partly_written', 'internal_error', 'concurrent_change'];

/** @param {Known[]} tasks @returns {Promise<boolean>} Whether a run was started. */
export async function askAndRun(tasks) {
  const results = await Promise.allSettled(tasks.map(task => planOf(task)));
  const starts = results.flatMap(result => result.status === 'fulfilled' ? [result.value] : []);
  const refusals = results.flatMap((result, index) =>
    result.status === 'rejected' ? [nameOf(tasks[index]) + text.colon + result.reason.message] : []);
  if (starts.length === 0) {
    // The run that waits for its retry is what the reader wants sent. The question says "Try now".
    const [[only], [result]] = [tasks, results];
    const isRetrying = result.status === 'rejected' && result.reason.reason === 'run_in_progress';
    const waiting = tasks.length === 1 && isRetrying && only.next_attempt_time && only.current_run;
    if (waiting) return retry(only, waiting).then(() => false);
    sayFailure(firstOf(refusals).join(' '));
    return false;
  }

  const [{ type, callback }] = tasks;
  if (tasks.length === 1 && type === Repeating && callback?.method !== 'GET') {
    return askWithBody(starts[0], await planOf(tasks[0], { body: '{}' }));
  }
  if (!await confirmLoss(questionOf(starts, refusals))) return false;

  const answers = await Promise.all(starts.map(async ({ task, call, request }) => await attempt(call, request)
    && (!isResumed(task, call) || attempt('resumeTask', { task_id: task.task_id }))));
  const started = starts.filter((_, index) => answers[index]).map(start => start.task);
  if (started.length > 0) sayStarted(started);
  return started.length > 0;
}

/** @param {Known[]} tasks */
function sayStarted(tasks) {
  const held = tasks.filter(task => task.queue_paused);
  const sent = tasks.filter(task => !task.queue_paused);
  const lines = [sent.length > 0 && text.done.started(named(sent)), held.length > 0 && words.waits(named(held))];
  say(lines.filter(Boolean).join(' · '), { kind: held.length > 0 ? 'warning' : '' });
}

/** A paused order cannot run before it is resumed. @param {Known} task @param {string} call */
const isResumed = (task, call) => call === 'updateTask' && task.state === 'paused';

/** @param {Known} task @param {object} [fields] Only for the dry run. @returns {Promise<Start>} */
async function planOf(task, fields) {
  const { task_id } = task;
  if (task.type === OneTime && (task.state === 'scheduled' || task.state === 'paused' && task.run_count === 0)) {
    const { revision } = await get('queryTask', { task_id });
    return { task, call: 'updateTask', request: { task_id, format: '+0s', if_revision: revision } };
  }

  const plan = await post('runTask', { task_id, ...fields, dry_run: true });
  return { task, call: 'runTask', request: { task_id, plan: plan.plan }, plan };
}

/** @param {Start[]} starts @param {string[]} [refusals] */
function questionOf(starts, refusals = []) {
  const added = starts.filter(start => start.plan).length;
  const moved = starts.length - added;
  const paused = starts.filter(({ task, call }) => isResumed(task, call))
    .map(({ task }) => words.resumes(nameOf(task)));
  const held = starts.filter(({ task, plan }) => task.queue_paused && !plan)
    .map(({ task }) => words.waits(nameOf(task)));
  const warnings = starts.flatMap(({ task, plan }) =>
    (plan?.warnings ?? []).map(warning => starts.length > 1 ? nameOf(task) + text.colon + warning : warning));
  return {
    title: words.title(named(starts.map(start => start.task))),
    loss: [
      added > 0 && words.now(number(added), exact(now())),
      moved > 0 && words.early(number(moved)),
      ...starts.length === 1 ? starts[0].plan?.preview?.effects ?? [] : [words.ownLimits],
    ].filter(Boolean).join(' '),
    lines: starts.length > 1 ? firstOf(starts.map(start => nameOf(start.task))) : [],
    warning: firstOf([...refusals, ...paused, ...held, ...warnings]).join(' '),
    action: text.action.run,
  };
}

/**
 * If the node refuses the body, the question comes again with what was typed.
 * @param {Start} plain @param {Start} withBody
 */
async function askWithBody(plain, withBody) {
  const stored = valuesOf(plain.task);
  let problem = '';

  /** @type {import('./form.js').Form} */
  const form = {
    values: stored,
    set(name, value) {
      form.values = { ...form.values, ...name === 'sends' ? switchBody(form.values, value) : { [name]: value } };
      problem = '';
    },
  };

  const ask = () => {
    const own = ownBodyOf(form.values, stored);
    const isWrong = own?.body !== undefined && !isJson(own.body);
    return {
      ...questionOf([own ? withBody : plain]),
      action: own ? words.action : text.action.run,
      isBlocked: isWrong,
      fields: [
        h('div', { class: 'body' },
          textArea(form, form.values.sends, { class: 'code-input', rows: 7 }),
          choice(form, 'sends', words.sends, words.bodies)),
        h('p', { class: isWrong || problem ? 'error' : own ? 'warning' : 'quiet', 'aria-live': 'polite' },
          isWrong ? words.noJson : problem || (own ? words.ownBody : words.mayEdit)),
      ],
    };
  };

  while (await confirmLoss(ask)) {
    const own = ownBodyOf(form.values, stored);
    try {
      await post('runTask', { ...(own ? withBody : plain).request, ...own });
      sayStarted([plain.task]);
      return true;
    } catch (failure) {
      if (own && failure instanceof ApiError && !MayHaveStarted.includes(failure.reason)) {
        problem = failure.message;
      } else {
        sayFailure(failure);
        break;
      }
    }
  }
  return false;
}

/**
 * Nothing if the body is still the task's. A text area turns every line break into \n, which is no change.
 * @param {Values} values @param {Values} stored @returns {{ body?: string, text?: string } | undefined}
 */
function ownBodyOf(values, stored) {
  const { sends } = values;
  const [typed, before] = [values, stored].map(one => sends === 'body' ? one.body.trim() : one.text);
  const isSame = sends === stored.sends && [before, before.replace(/\r\n?/g, '\n')].includes(typed);
  return isSame ? undefined : { [sends]: typed };
}

/** @param {string} body */
function isJson(body) {
  try {
    return JSON.parse(body) instanceof Object;
  } catch {
    return false;
  }
}
