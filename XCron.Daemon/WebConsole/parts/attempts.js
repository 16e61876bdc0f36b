// The attempts on the page of a run. Those in a row that ended alike share one box, and each has a line in it.

import { h } from '../core/elements.js';
import { dateAndClock, text, time } from '../core/language.js';
import { words } from '../texts/run.js';
import { drawWorker, groupAttempts } from './run-list.js';
import { drawLength, drawProgress, errorOf } from './runs.js';

/** @param {Run} run */
export function drawAttempts(run) {
  const isPartlyForgotten = Number(run.attempt) > 1 + (run.earlier_attempts?.length ?? 0);
  return [
    groupAttempts(run, addsNothing).map(drawGroup),
    isPartlyForgotten && h('p', { class: 'quiet' }, words.others),
  ];
}

/** A box has the reports of only its latest attempt. @param {OwnRun} earlier @param {OwnRun} latest */
const addsNothing = (earlier, latest) => /** @type {const} */ (['log', 'message', 'warning'])
  .every(field => !earlier[field] || earlier[field] === latest[field]);

/** The log stands before the response, because it has the cause. @param {OwnRun[]} attempts Newest first. */
function drawGroup(attempts) {
  const [latest] = attempts;
  const first = attempts[attempts.length - 1];
  const isOne = attempts.length === 1;
  const answer = attempts.find(attempt => attempt.answer)?.answer;
  return h('section', { key: `attempt ${first.attempt}`, class: 'job' },
    h('header', {},
      h('h2', {}, isOne ? words.attempt(latest.attempt) : words.attempts(first.attempt, latest.attempt)),
      h('small', {}, isOne ? drawTimes(latest) : words.alike)),
    drawProgress(latest),
    latest.error ? h('p', { class: 'error' }, errorOf(latest))
      : latest.http_status && h('p', {}, `HTTP ${latest.http_status}`),
    latest.message && latest.message !== answer && h('p', {}, latest.message),
    latest.warning && h('p', { class: 'error' }, latest.warning),
    latest.log && [h('h3', {}, text.runs.log), h('pre', { class: 'lines-kept', tabindex: 0 }, latest.log)],
    answer && [h('h3', {}, words.response), h('pre', { tabindex: 0 }, answer)],
    drawWorker(latest),
    isOne ? drawRoute(latest) : h('ol', { class: 'attempts' }, attempts.map(attempt => drawLine(attempt, answer))));
}

/**
 * Alike responses can differ in an id, which the log of the service may have.
 * @param {OwnRun} attempt @param {string} [shownAnswer]
 */
const drawLine = (attempt, shownAnswer) => h('li', { key: String(attempt.attempt) },
  h('span', {}, words.attempt(attempt.attempt)),
  h('small', {}, drawTimes(attempt)),
  drawRoute(attempt),
  attempt.answer && attempt.answer !== shownAnswer
    && h('details', {}, h('summary', {}, words.ownResponse), h('pre', { tabindex: 0 }, attempt.answer)));

/** @param {OwnRun} attempt */
const drawTimes = attempt => [time(attempt.start_time, dateAndClock), attempt.end_time && [' · ', drawLength(attempt)]];

/** @param {OwnRun} attempt */
const drawRoute = ({ node, address }) =>
  node && h('small', { class: 'route' }, words.sentBy(node), address && ` → ${address}`);
