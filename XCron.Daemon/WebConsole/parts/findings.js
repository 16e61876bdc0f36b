// The problems and notices of /xcron/status. The node decides them, and writes them in the reader's language.

import { h } from '../core/elements.js';
import { text, time } from '../core/language.js';

/** @typedef {import('../core/elements.js').Content} Content */
/** @typedef {Pick<Finding, 'parts' | 'next' | 'since'> & { kind?: string }} Explained */

/** The problems first. @param {Answers['status'] | null} status */
export const findingsOf = status => status ? [...status.problems, ...status.notices] : [];

/** @param {Explained} about @param {string} [href] Where the title leads. */
export function describe({ kind, parts, since }, href) {
  const title = parts?.title;
  return [
    href ? h('a', { class: 'name', href }, title) : title,
    since && kind !== 'outage' && h('small', {}, text.now.since, time(since)),
  ];
}

/** @param {string | undefined} answer */
const drawAnswer = answer => answer && h('p', { class: 'answer' }, text.now.answer, text.colon, h('samp', {}, answer));

/** All that follows the title, with nothing folded. @param {Explained} about */
export const drawAdvice = ({ parts, next }) =>
  [drawAnswer(parts?.answer), h('p', {}, parts?.details, ' ', next?.text)];

/**
 * First comes what the service said, then the details and the advice. Only the advice that is the same for every
 * failure is folded, with the command and the links.
 * @param {Explained} about @param {Content[]} [more]
 */
export function drawDetails({ parts, next }, more = []) {
  const { answer, details, advice, stopped_retrying: hasStopped, needs_care: needsCare } = parts ?? {};
  const isRoutine = hasStopped && !needsCare;
  const shown = [
    details && [details, ' '], !isRoutine && advice && h('span', { class: needsCare && 'caution' }, advice),
  ].filter(Boolean);
  const folded = [
    isRoutine && h('p', {}, advice), ...more, next?.command && h('p', {}, h('code', {}, next.command)),
  ].filter(Boolean);
  return [
    drawAnswer(answer),
    folded.length === 0 ? h('p', {}, shown)
      : h('details', {}, h('summary', {}, shown.length > 0 ? shown : text.more), folded),
  ];
}

/**
 * One line of a list of problems.
 * @typedef {object} Problem
 * @property {string} key Includes whatever can change the height or the buttons of the line.
 * @property {Content} title
 * @property {Content} [details]
 * @property {Content} [buttons]
 * @property {boolean} [isNotice]
 * @property {boolean} [hasStopped] xcron has stopped retrying. The list says that once for all its lines.
 */

/**
 * The consequences stand among the details of their cause.
 * @param {Answers['status'] | null} status @param {Finding} finding
 * @param {string} [href] Where its title leads. @param {Content} [list] Its tasks.
 * @returns {Problem}
 */
export function problemOf(status, finding, href, list) {
  const { kind, name, peer, tasks, waits_for: root, parts, actions = [] } = finding;
  const all = findingsOf(status);
  const later = all.slice(all.indexOf(finding) + 1);
  const end = later.findIndex(other => !other.caused_by);
  const consequences = later.slice(0, end < 0 ? undefined : end);
  const isNotice = !status?.problems.includes(finding);
  return {
    key: [kind, name ?? root?.task_id ?? root?.name ?? tasks?.[0]?.task_id, peer, isNotice,
      Boolean(parts?.answer), ...actions.map(step => step.action)].join(' '),
    title: describe(finding, href),
    details: drawDetails(finding, [
      ...consequences.map(other => h('p', {}, '↳ ', describe(other))), list,
      h('p', {}, h('a', { class: 'link', href: `/manual/problems#${kind}` }, text.manual.entry)),
    ]),
    isNotice,
    hasStopped: parts?.stopped_retrying,
  };
}

/** @param {Problem[]} problems */
export const drawProblems = problems => problems.length > 0 && [
  h('ul', { key: 'problems', id: 'problems' },
    problems.map(({ key, title, details, buttons, isNotice }) => h('li', { key, class: isNotice && 'mild' },
      h('div', {}, h('h2', {}, title), details),
      h('div', { class: 'buttons' }, buttons)))),
  problems.some(line => line.hasStopped) && h('p', { class: 'stopped quiet' }, text.now.stopped),
];
