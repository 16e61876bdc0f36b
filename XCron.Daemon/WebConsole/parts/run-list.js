// The runs of one task: the long jobs that workers have now, how long the runs took, and their attempts.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, exact, now, text, textOf, time } from '../core/language.js';
import { holdStill } from '../core/router.js';
import {
  drawLength, drawMissed, drawProgress, drawStatus, errorOf, failureOf, isBodyForgotten, isRetriable, needsRepair,
  statusOf,
} from './runs.js';

const Columns = 20;
const MaxLinesOfRun = 10;
const MaxInOneCall = 1000;

/** A periodic task numbers repetitions and runs with their own body above this, and other runs by their time. */
const FirstRepetition = 1e15;

/** @typedef {Record<'retry' | 'again' | 'cancel', (run: Run) => void>} Actions */
/** @typedef {Run & { firstAttempt?: number }} Folded Stands for the equal attempts from that one on. */

/** Reads as many pages as the limit needs. @extends {Question<'listRuns'>} */
export class Runs extends Question {
  /** @override @param {Record<string, any>} parameters */
  async *answers({ limit, ...filter }) {
    /** @type {Run[]} */
    const runs = [];
    /** @type {Answers['listRuns'] | undefined} */
    let page;
    do {
      const size = Math.min(limit - runs.length, MaxInOneCall);
      page = await get('listRuns', { ...filter, limit: size, cursor: page?.next_cursor });
    } while (runs.push(...page?.runs ?? []) < limit && page?.next_cursor);
    yield { ...page, runs };
  }
}

/**
 * The latest run of one scheduled time, or else the row of missed or owed times that covers it.
 * @param {string} task_id @param {string} unix @param {boolean} [isWatched] Only such a task owes times.
 * @returns {Promise<Answers['runAt']>}
 */
export async function runAt(task_id, unix, isWatched) {
  const filter = { task_id, since: unix, until: (Number(unix) + .001).toFixed(3) };
  /** @type {Answers['listRuns']} */
  const { runs, complete } = await get('listRuns', filter);

  // A failed run is listed for longer than the history has it.
  if (runs.length === 0 && !complete) runs.push(...(await get('listRuns', { ...filter, status: 'failed' })).runs);

  // A step can owe a time for which it has no run, as after the dismissal of the step before it.
  if (runs.length === 0 && isWatched) {
    runs.push(...(await get('listRuns', { ...filter, status: 'unsettled' })).runs.filter(needsRepair));
  }
  return { unix, run: runs.find(run => run.status !== 'skipped') ?? runs[0], isForgotten: complete === false };
}

/** Whether a row is for this time, or has it among its missed times. @param {Run} run @param {string} unix */
export const covers = ({ scheduled_time: first, missed_until: last = first }, unix) =>
  +first <= +unix && +unix <= +last;

/** @param {Run} run */
const keyOf = run => `${run.run_id} ${run.scheduled_time}`;

/** @param {Run} run */
const isRepetition = run => !run.own_body && Number(run.run_id?.split('-')[1]) > (run.type === 1 ? FirstRepetition : 1);

/** @param {Run} run @param {boolean} [isLast] Of its scheduled time. An earlier run needs no repair anyway. */
export const drawOwnBody = (run, isLast = true) => run.own_body
  && h('span', { class: 'mark' }, text.runs.ownBody, isLast && isBodyForgotten(run) && text.runs.bodyForgotten);

/** Who did the work, and where its logs are. @param {Partial<Run>} run */
export function drawWorker({ worker, log_url: href = '' }) {
  const hasLink = /^https?:\/\//i.test(href);
  return (worker || hasLink) && h('small', { class: 'worker' },
    worker && h('span', {}, text.runs.worker, h('bdi', {}, worker)),
    hasLink && h('a', { href, target: '_blank', rel: 'noopener noreferrer' }, text.runs.logLink));
}

/** @param {Run} run @param {boolean} [open] */
export const drawLog = ({ log }, open) => log && h('details', { key: 'log', class: 'log', open },
  h('summary', {}, text.runs.log), h('pre', { tabindex: 0 }, log));

/** @param {Run[]} runs @param {Actions} actions */
export const drawJobs = (runs, actions) => runs.filter(run => run.accept_time && !run.end_time).map(run => {
  const words = text.job;
  const isStopping = run.status === 'cancelled';
  const silence = Math.max(1, Math.round(now() - Number(run.heartbeat_time)));
  return h('section', { key: keyOf(run), class: 'job' },
    h('header', {},
      h('h2', {}, isStopping ? words.stopping : words.running, ' · ', time(run.scheduled_time)),
      may.operate && h('button', { onclick: () => actions.cancel(run) }, isStopping ? words.free : words.cancel)),
    drawProgress(run),
    run.message && h('p', {}, run.message),
    h('p', { class: 'quiet' }, words.accepted, time(run.accept_time), ' · ',
      run.heartbeat_time ? time(run.heartbeat_time, () => words.heard(duration(silence))) : words.notHeard),
    drawWorker(run));
});

/** Only the last run of a time can be sent again. @param {Run} run @param {boolean} isLast @param {Actions} actions */
export function drawRunButton(run, isLast, actions) {
  if (!may.operate || isBodyForgotten(run)) return null;
  if (run.run_id && !run.end_time) {
    return !run.accept_time && h('button', { class: 'plain', onclick: () => actions.cancel(run) }, text.job.cancel);
  }
  const action = isRetriable(run) ? 'retry' : 'again';
  const label = text.action[run.dismissed ? 'sendAnyway' : action];
  return isLast && (may.write || needsRepair(run))
    && h('button', { class: 'plain', onclick: () => actions[action](run) }, label);
}

/**
 * A response that several attempts in a row got is shown once.
 * @param {string} id Of the list. @param {Run[]} all
 * @param {object} options
 * @param {(run: Run, isLast: boolean) => import('../core/elements.js').Content} options.drawButton
 * @param {string | null} [options.chosen] The scheduled time to mark.
 * @param {string} [options.area] The element that a change of the list would move.
 * @param {{ time: number, row: import('../core/elements.js').Content }[]} [options.changes] Newest first. Each stands
 * below the runs that started after it.
 */
export function drawRuns(id, all, { drawButton, chosen, area, changes = [] }) {
  // The first bytes of an answer make a run higher: it stands still as it was.
  const runs = holdStill(id, all, run => `${keyOf(run)} ${run.status} ${run.attempt}`, area);
  const lastOf = new Map(runs.toReversed().map(run => [run.scheduled_time, run.run_id]));
  const isLast = (/** @type {Run} */ run) => lastOf.get(run.scheduled_time) === run.run_id;
  const latestFailure = runs.find(run => run.error && run.log && !run.dismissed);
  let lastAnswer = '';

  /** @param {Folded} run @param {import('../core/elements.js').Content} [button] @param {boolean} [isEarlier] */
  const drawRun = (run, button, isEarlier) => {
    const isNewAnswer = run.answer && run.answer !== lastAnswer;
    lastAnswer = run.answer ?? lastAnswer;
    const range = run.firstAttempt ? text.task.attemptRange(run.firstAttempt, run.attempt) : '';
    return h('li', {
      key: `${keyOf(run)} ${run.attempt}`, class: isEarlier ? 'earlier' : statusOf(run),
      'aria-current': !isEarlier && chosen && covers(run, chosen) ? 'time' : null,
    },
      isEarlier || !run.run_id ? time(isEarlier ? run.start_time : run.scheduled_time)
        : h('a', { class: 'link', href: `/runs/${run.run_id}` }, time(run.scheduled_time)),
      isEarlier ? h('span') : drawStatus(statusOf(run)),
      h('span', { class: 'result' },
        !isEarlier && isRepetition(run)
          && h('span', { class: 'mark' }, text.task.repetition, time(run.start_time)),
        !isEarlier && drawOwnBody(run, isLast(run)),
        Number(run.missed) > 1 && h('span', { class: 'mark' }, drawMissed(run)),
        run.url_changed && run.status !== 'skipped'
          && h('span', { class: 'mark' }, text.runs.earlierUrl, run.url && `: ${run.url}`),
        run.work_detail && h('span', { class: 'error' }, run.work_detail, ' · '),
        h('span', { class: run.error && run.status !== 'skipped' && !run.dismissed ? 'error' : 'quiet' },
          errorOf(run) ?? (run.end_time ? run.message : null) ?? run.http_status
            ?? (run.cause && textOf(text.cause, run.cause))),
        run.cause && h('small', {}, ' · ', text.runs.outstandingSince, time(run.outstanding_since)),
        run.address && !run.error?.includes(run.address) && h('span', { class: 'quiet' }, ' · ', run.address),
        range && h('small', { class: 'narrow-only' }, range),
        run.warning && h('span', { class: 'error' }, ' · ', run.warning)),
      h('span', { class: 'quiet wide-only' },
        range || (Number(run.attempt) > 1 || isEarlier) && text.task.attempt(run.attempt)),
      h('span', { class: 'quiet wide-only' }, drawLength(run)),
      button,
      drawWorker(isEarlier ? { worker: run.worker } : run),
      isNewAnswer && h('pre', { tabindex: 0 }, run.answer),
      drawLog(run, !isEarlier && run.run_id === latestFailure?.run_id));
  };

  let drawnChanges = 0;

  /** @param {number} unix */
  const drawChangesAfter = unix => changes.slice(drawnChanges).filter(change => change.time > unix).map(({ row }) => {
    drawnChanges++;
    return row;
  });

  return h('ol', { id, class: 'runs' }, runs.map(run => [
    drawChangesAfter(Number(run.missed ? run.scheduled_time : run.start_time ?? run.end_time ?? Infinity)),
    fold(run).map((line, place) => drawRun(line, place === 0 && drawButton(run, isLast(run)), place > 0)),
  ]), drawChangesAfter(0));
}

/**
 * A run and its earlier attempts, newest first. Those in a row that failed alike on one worker are one group.
 * @param {Run} run @param {(earlier: OwnRun, latest: OwnRun) => boolean} [mayJoin] A further condition.
 */
export function groupAttempts(run, mayJoin = () => true) {
  /** @type {OwnRun[][]} */
  const groups = [[run]];
  for (const earlier of run.earlier_attempts ?? []) {
    const group = groups[groups.length - 1];
    const [latest] = group;

    // A task keeps the response only of its latest run.
    const isAlike = failureOf(earlier) === failureOf({ answer: earlier.answer, ...latest })
      && (earlier.worker ?? latest.worker) === latest.worker;
    const isNext = earlier.attempt === Number(latest.attempt) - group.length;
    if (isAlike && isNext && mayJoin(earlier, latest)) group.push(earlier);
    else groups.push([earlier]);
  }
  return groups;
}

/** One line for each group of attempts. @param {Run} run */
const fold = run => groupAttempts(run).slice(0, MaxLinesOfRun).map(([latest, ...earlier]) =>
  /** @type {Folded} */ ({ ...latest, firstAttempt: earlier.at(-1)?.attempt }));

/** How long each run took, the newest on the right. The line at the top is the longest time. @param {Run[]} all */
export function drawDurations(all) {
  const runs = all.slice(0, Columns);
  const [height, column] = [56, 24];
  const lengths = runs.map(run => run.start_time ? Number(run.end_time ?? now()) - Number(run.start_time) : 0);
  const longest = Math.max(...lengths, .001);
  const label = text.task.durations(duration(longest));
  return h('figure', { class: 'durations' },
    h('figcaption', {}, label),
    h('svg', {
      viewBox: `0 0 ${Columns * column - 4} ${height}`, preserveAspectRatio: 'none', 'aria-hidden': 'true',
    }, runs.map((run, place) => {
      const size = Math.max(3, lengths[place] / longest * height);
      return h('rect', {
        key: keyOf(run), class: statusOf(run),
        x: (runs.length - 1 - place) * column, y: height - size, width: column - 4, height: size, rx: 2,
      }, h('title', {}, `${exact(Number(run.scheduled_time))}: ${duration(lengths[place])}`));
    })));
}
