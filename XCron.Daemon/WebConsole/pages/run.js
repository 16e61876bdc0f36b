// A run: what was sent, what each attempt got back, and what its worker wrote. Alerts link here.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, exact, inZone, text, textOf, time } from '../core/language.js';
import { cancel } from '../parts/actions.js';
import { drawCode } from '../parts/curl.js';
import { PastRuns } from '../parts/history.js';
import { retry, runAgain } from '../parts/on-demand.js';
import { drawOwnBody, drawWorker } from '../parts/run-list.js';
import {
  drawLength, drawNextAttempt, drawProgress, drawStatus, errorOf, linkTo, nameOf, needsRepair, statusOf,
} from '../parts/runs.js';
import { words } from '../texts/run.js';

/** @param {string} id @returns {import('../core/router.js').Page} */
export function open(id) {
  const runs = new Question('listRuns');
  const task = new Question('queryTask');
  const task_id = id.split('-')[0];
  const past = new PastRuns();
  const refresh = async () => {
    await Promise.all([runs.refresh({ run_id: id }), task.refresh({ task_id })]);
    if (runs.data?.runs.length === 0) await past.refresh({ run_id: id });
  };

  /** @param {Task} known @param {Run} run */
  const drawButton = (known, run) => {
    /** @param {(task: Task, run: Run) => Promise<unknown>} action @param {string} label */
    const button = (action, label, kind = '') =>
      h('button', { key: label, class: kind, onclick: () => action(known, run).then(refresh) }, label);
    if (!run.end_time) return button(cancel, run.status === 'cancelled' ? text.job.free : text.job.cancel);
    if (needsRepair(run)) return button(retry, text.action.retry, 'primary');
    return run.status === 'ok' && may.write && button(runAgain, text.action.again);
  };

  return {
    title: () => runs.data?.runs[0] ? nameOf(runs.data.runs[0]) : id,
    refresh,

    // The reports of workers are no events.
    get isPolled() {
      return Boolean(runs.data?.runs.some(run => !run.end_time));
    },

    draw() {
      const [run, known] = [runs.data?.runs[0], task.error ? null : task.data];
      if (!runs.isAnswered || !task.isAnswered) return [];
      const changes = h('a', { class: 'link', href: `/changes?task_id=${task_id}` }, text.changes.ofIt);
      if (!run) {
        const found = past.drawFound();
        if (found) return [h('header', { class: 'title' }, h('h1', {}, id)), found];
        return h('div', { class: 'nothing' },
          h('h1', {}, id), h('p', {}, runs.error || words.unknown), known ? linkTo(known) : !runs.error && changes);
      }
      const isRepaired = run.status === 'failed' && run.repair === 'none' && !run.dismissed && !run.own_body;
      return [
        h('header', { class: 'title' },
          h('div', {},
            h('h1', {}, known ? linkTo(run, run.scheduled_time) : nameOf(run)),
            h('p', {}, drawStatus(statusOf(run)), ' · ', words.scheduled,
              time(run.scheduled_time, inZone(known?.timezone ?? known?.next_repair?.timezone, dateAndClock)),
              drawNextAttempt(run)),
            h('p', { class: 'quiet' }, known ? isRepaired && words.needsNothing : [words.taskGone, changes])),
          may.operate && known && h('div', { class: 'buttons' }, drawButton(known, run))),
        h('div', { id: 'run', class: 'beside' },
          h('div', {},
            run.work && run.status !== 'ok'
              && h('p', {}, textOf(text.work, run.work), run.work_detail && ` ${run.work_detail}`),
            [run, ...run.earlier_attempts ?? []].map(drawAttempt),
            Number(run.attempt) > 1 + (run.earlier_attempts?.length ?? 0) && h('p', { class: 'quiet' }, words.others)),
          h('aside', {},
            drawCode(words.id, id),
            drawRequest(run, known))),
      ];
    },
  };
}

/** The log stands before the response, because it has the cause. @param {OwnRun} attempt */
const drawAttempt = attempt => h('section', { key: `attempt ${attempt.attempt}`, class: 'job' },
  h('header', {},
    h('h2', {}, words.attempt(attempt.attempt ?? 0)),
    h('small', {}, time(attempt.start_time, dateAndClock), attempt.end_time && [' · ', drawLength(attempt)])),
  drawProgress(attempt),
  attempt.error ? h('p', { class: 'error' }, errorOf(attempt))
    : attempt.http_status && h('p', {}, `HTTP ${attempt.http_status}`),
  attempt.message && attempt.message !== attempt.answer && h('p', {}, attempt.message),
  attempt.warning && h('p', { class: 'error' }, attempt.warning),
  attempt.log && [h('h3', {}, text.runs.log), h('pre', { class: 'lines-kept', tabindex: 0 }, attempt.log)],
  attempt.answer && [h('h3', {}, words.response), h('pre', { tabindex: 0 }, attempt.answer)],
  drawWorker(attempt),
  attempt.node && h('small', {}, words.sentBy(attempt.node), attempt.address && ` → ${attempt.address}`));

/** xcron keeps no copy of a request. @param {Run} run @param {Task | null} task */
function drawRequest(run, task) {
  const body = !run.own_body && String(task?.callback.text ?? task?.callback.body ?? '');
  return h('section', { class: 'request' },
    h('h2', {}, words.request),
    h('p', {}, run.url ? `${task?.callback.method ?? ''} ${run.url}` : text.runs.earlierUrl),
    h('p', { class: 'quiet' }, words.scheduled, exact(Number(run.scheduled_time), task?.timezone)),
    drawOwnBody(run),
    body && [h('pre', { tabindex: 0 }, body), h('small', {}, words.bodyToday)],
    run.after_run_id && h('p', {}, h('a', { class: 'link', href: `/runs/${run.after_run_id}` }, words.before)));
}
