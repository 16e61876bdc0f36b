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
    groupAttempts(withoutFormerFailure(run), addsNothing).map(drawGroup),
    isPartlyForgotten && h('p', { class: 'quiet' }, words.others),
  ];
}

/** @param {OwnRun} attempt */
const isUnderWay = attempt => attempt.status === 'running' && !attempt.next_attempt_time;

/** While an attempt is under way, its run still has the failure of the attempt before it. @param {Run} run */
function withoutFormerFailure(run) {
  const isListedApart = isUnderWay(run) && run.error && run.error === run.earlier_attempts?.[0].error;
  return isListedApart ? { ...run, error: null, http_status: null, answer: undefined, address: undefined } : run;
}

/** A box has the reports of only its latest attempt. @param {OwnRun} earlier @param {OwnRun} latest */
const addsNothing = (earlier, latest) => /** @type {const} */ (['log', 'message', 'warning'])
  .every(field => !earlier[field] || earlier[field] === latest[field]);

/** The log stands before the response, because it has the cause. @param {OwnRun[]} attempts Newest first. */
function drawGroup(attempts) {
  const [latest] = attempts;
  const first = attempts[attempts.length - 1];
  const isOne = attempts.length === 1;
  const hasOneRoute = attempts.every(({ node, address }) => node === latest.node && address === latest.address);
  const answer = attempts.find(attempt => attempt.answer)?.answer;
  return h('section', { key: `attempt ${first.attempt}`, class: 'job' },
    h('header', {},
      h('h2', {}, isOne ? words.attempt(latest.attempt) : words.attempts(first.attempt, latest.attempt)),
      h('small', {}, isOne ? drawTimes(latest) : words.alike)),
    drawProgress(latest),
    isUnderWay(latest) && !latest.accept_time && !latest.error && h('p', { class: 'quiet' }, words.noResponseYet),
    latest.error ? h('p', { class: 'error' }, errorOf(latest))
      : latest.http_status && h('p', {}, `HTTP ${latest.http_status}`),
    latest.message && latest.message !== answer && h('p', {}, latest.message),
    latest.warning && h('p', { class: 'error' }, latest.warning),
    latest.log && [h('h3', {}, text.runs.log), h('pre', { class: 'lines-kept', tabindex: 0 }, latest.log)],
    answer && [h('h3', {}, words.response), h('pre', { tabindex: 0 }, answer)],
    drawWorker(latest),
    hasOneRoute && drawRoute(latest),
    !isOne && h('ol', { class: 'attempts' }, attempts.map(attempt => drawLine(attempt, !hasOneRoute, answer))));
}

/**
 * Alike responses can differ in an id, which the log of the service may have.
 * @param {OwnRun} attempt @param {boolean} showsRoute @param {string} [shownAnswer]
 */
const drawLine = (attempt, showsRoute, shownAnswer) => h('li', { key: String(attempt.attempt) },
  h('span', {}, words.attempt(attempt.attempt)),
  h('small', {}, drawTimes(attempt)),
  showsRoute && drawRoute(attempt),
  attempt.answer && attempt.answer !== shownAnswer
    && h('details', {}, h('summary', {}, words.ownResponse), h('pre', { tabindex: 0 }, attempt.answer)));

/** @param {OwnRun} attempt */
const drawTimes = attempt => [time(attempt.start_time, dateAndClock), attempt.end_time && [' · ', drawLength(attempt)]];

/** @param {OwnRun} attempt */
const drawRoute = ({ node, address }) =>
  node && h('small', {}, words.sentBy(node), address && ` → ${address}`);
