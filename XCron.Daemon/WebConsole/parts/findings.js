// The problems and notices of /xcron/status. The node decides them, and writes them in the reader's language.

import { h } from '../core/elements.js';
import { text, time } from '../core/language.js';

/** The problems first. @param {Answers['status'] | null} status */
export const findingsOf = status => status ? [...status.problems, ...status.notices] : [];

/** @param {Answers['status'] | null} status */
export const holdupsOf = status => findingsOf(status).filter(finding => finding.kind === 'times_waiting');

/** The first line of the message. @param {Finding} finding */
export const describe = ({ kind, message = '', since }) =>
  [message.split('\n')[0], since && kind !== 'outage' && [text.now.since, time(since)]];

/** The other lines, and the command. @param {{ message?: string, next?: NextStep }} about */
export const drawAdvice = ({ message = '', next }) => [
  message.split('\n').slice(1).map(line => h('p', {}, line)),
  next?.command && h('p', { class: 'quiet' }, h('code', {}, next.command)),
];

/** A box for each cause, with its consequences. @param {Answers['status'] | null} status @param {Finding[]} causes */
export function drawFindings(status, causes) {
  const all = findingsOf(status);
  return causes.length > 0 && h('ul', { key: 'findings', id: 'findings' }, causes.map(finding => {
    const later = all.slice(all.indexOf(finding) + 1);
    const end = later.findIndex(other => !other.caused_by);
    return h('li', { class: status?.problems.includes(finding) ? 'job stuck' : 'job' },
      h('h2', {}, describe(finding)),
      drawAdvice(finding),
      later.slice(0, end < 0 ? undefined : end).map(other => h('p', { class: 'quiet' }, '↳ ', describe(other))));
  }));
}
