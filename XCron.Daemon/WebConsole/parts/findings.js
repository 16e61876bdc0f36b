// The problems and notices of /xcron/status. The node decides them, and writes them in the reader's language.

import { h } from '../core/elements.js';
import { text, time } from '../core/language.js';

/** @typedef {import('../core/elements.js').Content} Content */

/** The problems first. @param {Answers['status'] | null} status */
export const findingsOf = status => status ? [...status.problems, ...status.notices] : [];

/** @param {Answers['status'] | null} status */
export const holdupsOf = status => findingsOf(status).filter(finding => finding.kind === 'times_waiting');

/** These only count tasks and runs, which have lines of their own. @param {Finding} finding */
export const isTotal = ({ kind }) => kind === 'tasks_failing' || kind === 'runs_outstanding';

/** The first line of the message. @param {Finding} finding */
export const describe = ({ kind, message = '', since }) =>
  [message.split('\n')[0], since && kind !== 'outage' && [text.now.since, time(since)]];

/** The other lines, and the command. @param {{ message?: string, next?: NextStep }} about */
export const drawAdvice = ({ message = '', next }) => [
  h('p', {}, message.split('\n').slice(1).join(' ')),
  next?.command && h('p', { class: 'quiet' }, h('code', {}, next.command)),
];

/**
 * One line of a list of problems.
 * @typedef {object} Problem
 * @property {string} key Includes whatever can change the height or the buttons of the line.
 * @property {Content} title
 * @property {Content} [details]
 * @property {Content} [buttons]
 * @property {boolean} [isNotice]
 */

/** The consequences stand below their cause. @param {Answers['status'] | null} status @param {Finding} finding */
export function problemOf(status, finding, hasCommand = true) {
  const all = findingsOf(status);
  const later = all.slice(all.indexOf(finding) + 1);
  const end = later.findIndex(other => !other.caused_by);
  const consequences = later.slice(0, end < 0 ? undefined : end);
  return {
    key: `${finding.kind} ${finding.name ?? finding.tasks?.[0]?.task_id} ${finding.peer} ${consequences.length}`,
    title: describe(finding),
    details: [
      drawAdvice(hasCommand ? finding : { message: finding.message }),
      consequences.filter(other => !isTotal(other)).map(other => h('p', {}, '↳ ', describe(other))),
    ],
    isNotice: !status?.problems.includes(finding),
  };
}

/** @param {Problem[]} problems */
export const drawProblems = problems => problems.length > 0 && h('ul', { key: 'problems', id: 'problems' },
  problems.map(({ key, title, details, buttons, isNotice }) => h('li', { key, class: isNotice && 'mild' },
    h('div', {}, h('h2', {}, title), details),
    h('div', { class: 'buttons' }, buttons))));
