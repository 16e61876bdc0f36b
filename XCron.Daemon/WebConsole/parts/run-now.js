// "Run now": one more run, for the current time. For one repeating task, it can get a body of its own. A one-time task
// that waits for its time gets no second run: its own run is moved to now.

import { ApiError, post } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, exact, now, number, text } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { words } from '../texts/run-now.js';
import { change, firstOf, named, startsFollowers, unedited } from './actions.js';
import { choice, textArea } from './form.js';
import { isManual, nameOf } from './runs.js';
import { valuesOf } from './task-request.js';

/** @typedef {import('./actions.js').Known} Known */
/** @typedef {import('./task-request.js').Values} Values */

const Repeating = 1;
const OneTime = 2;

/** After these errors, the question must not invite a second run. */
const MayHaveStarted = ['outcome_unknown', 'partly_written', 'internal_error'];

/** @param {Known[]} tasks @returns {Promise<boolean>} Whether a run was started. */
export async function askAndRun(tasks) {
  const [{ type, callback }] = tasks;
  if (tasks.length === 1 && type === Repeating && callback?.method !== 'GET') return askWithBody(tasks[0]);
  if (!await confirmLoss(questionOf(tasks))) return false;

  // If such a task has run since it was shown, the node refuses the new time.
  const agreed = await unedited(tasks);
  const [moved, added] = [agreed.filter(awaitsItsTime), agreed.filter(task => !awaitsItsTime(task))];
  const results = await Promise.all([
    change('updateTask', moved, text.done.started, { fields: { format: '+0s' } }),
    change('runTask', added, text.done.started),
  ]);
  return results.every(Boolean);
}

/** @param {Known} task */
const awaitsItsTime = ({ type, state }) => type === OneTime && state === 'scheduled';

/** @param {Known[]} tasks @param {boolean} [hasOwnBody] */
const questionOf = (tasks, hasOwnBody) => ({
  title: words.title(named(tasks)),
  loss: startOf(tasks)
    + (tasks.some(task => startsFollowers(task, hasOwnBody)) ? text.send.followers : '')
    + (tasks.length === 1 ? retriesOf(tasks[0]) : words.ownLimits),
  lines: tasks.length > 1 ? firstOf(tasks.map(nameOf)) : [],
  warning: !hasOwnBody && tasks.some(task => task.open_failure) && words.noRetry,
  action: hasOwnBody ? words.action : text.action.run,
});

/** @param {Known[]} tasks */
function startOf(tasks) {
  const moved = tasks.filter(awaitsItsTime).length;
  const added = tasks.length - moved;
  return [added > 0 && words.now(number(added), exact(now())), moved > 0 && words.early(number(moved))]
    .filter(Boolean).join(' ');
}

/** An extra run is owed to no due time, so even a task in order gives up on it. @param {Known} task */
function retriesOf({ retry, type, in_order, next_run_time, predecessor, state }) {
  if (!retry) return words.ownLimits;
  if (retry.max_attempts === 1) return words.oneAttempt;
  const limit = retry.for ? words.keepsTrying(duration(retry.for)) : words.attempts(retry.max_attempts);
  if (in_order) return limit + words.unlikeScheduled;
  const hasNextRun = type === Repeating && state !== 'paused' && (next_run_time || predecessor);
  return hasNextRun ? limit + words.endsAtNextRun : limit;
}

/** If the node refuses the body, the question comes again with what was typed. @param {Known} task */
async function askWithBody(task) {
  const stored = valuesOf(task);
  let problem = '';

  /** @type {import('./form.js').Form} */
  const form = {
    values: stored,
    set(name, value) {
      form.values = { ...form.values, [name]: value };
      problem = '';
    },
  };

  const ask = () => {
    const own = ownBodyOf(form.values, stored);
    const isWrong = own?.body !== undefined && !isJson(own.body);
    return {
      ...questionOf([task], Boolean(own)),
      isBlocked: isWrong,
      fields: [
        h('div', { class: 'body' },
          textArea(form, form.values.sends, { class: 'code-input', rows: 7 }),
          choice(form, 'sends', words.sends, words.bodies)),
        h('p', { class: isWrong || problem ? 'error' : own ? 'warning' : 'quiet', 'aria-live': 'polite' },
          isWrong ? words.noJson : problem || (own ? limitsOf(task) : words.mayEdit)),
      ],
    };
  };

  while (await confirmLoss(ask) && (await unedited([task])).length > 0) {
    const own = ownBodyOf(form.values, stored);
    try {
      await post('runTask', { task_id: task.task_id, ...own });
      say(text.done.started(nameOf(task)));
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

/** @param {Known} task */
const limitsOf = task =>
  words.ownBody + (isManual(task) ? '' : words.settlesNothing + (task.followers ? words.noFollowers : ''));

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
