// What stands under the title of a problem. First comes what the service said, then the facts and the cautions.

import { h, loadStyles } from '../core/elements.js';
import { text } from '../core/language.js';
import { words } from '../texts/problems.js';
import { timesOf } from './message-times.js';

await loadStyles(new URL('explanation.css', import.meta.url));

/** @param {Finding} found */
export const hasStoppedRetrying = found => Boolean(found.next?.text?.startsWith(words.stoppedInMessage));

/**
 * The answer comes from the message, because there the node has shortened it and taken the words out of any HTML.
 * @param {Finding} found
 */
export function partsOf({ message = '', next }) {
  const lines = message.split('\n').slice(1);
  const advice = next?.text ? lines.pop() ?? '' : '';
  const body = lines.join(' ');
  return {
    answer: body.match(words.answerInMessage)?.[1],
    facts: body.replace(words.answerInMessage, '').trim(),
    advice: advice.replace(words.stoppedInMessage, '').trim(),
  };
}

/** Whether a retry may do the work twice. @param {Finding} found */
function needsCare({ run, waits_for, backfill }) {
  const { caution, work } = run ?? waits_for ?? backfill?.run ?? {};
  return Boolean(caution) || work === 'unknown' || work === 'in_doubt';
}

/**
 * Only the advice that is the same for every failure is folded, with the command and the links.
 * @param {Finding} found @param {import('../core/elements.js').Content[]} more
 */
export function drawExplanation(found, more) {
  const { facts, answer, advice } = partsOf(found);
  const isRoutine = hasStoppedRetrying(found) && !needsCare(found);
  const shownAdvice = isRoutine ? '' : advice;
  const withTimes = timesOf(found);
  return [
    answer && h('p', { class: 'answer' }, words.answer, text.colon, h('samp', {}, answer)),
    h('details', {},
      h('summary', {},
        facts && [withTimes(facts), ' '],
        shownAdvice && h('span', { class: needsCare(found) && 'caution' }, withTimes(shownAdvice)),
        !facts && !shownAdvice && text.more),
      isRoutine && h('p', {}, advice),
      more,
      found.next?.command && h('p', {}, h('code', {}, found.next.command))),
  ];
}
