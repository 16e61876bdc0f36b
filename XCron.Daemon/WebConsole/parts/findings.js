// The problems and notices of /xcron/status. The node decides them, and writes them in the reader's language.

import { h } from '../core/elements.js';
import { text, time } from '../core/language.js';
import { timesOf } from './message-times.js';

/** @typedef {import('../core/elements.js').Content} Content */

/** The place after a sentence, in English or Chinese. */
const SentenceEnd = /(?<=\.) |(?<=。)/;

/** The problems first. @param {Answers['status'] | null} status */
export const findingsOf = status => status ? [...status.problems, ...status.notices] : [];

/**
 * The first line of the message.
 * @param {Pick<Finding, 'message' | 'name' | 'since'> & { kind?: string }} finding
 * @param {string} [href] Where its name leads.
 */
export function describe({ kind, message = '', name, since }, href) {
  const [title] = message.split('\n');
  const place = href && name ? title.indexOf(name) : -1;
  return [
    place < 0 || !name ? title
      : [title.slice(0, place), h('a', { class: 'name', href }, name), title.slice(place + name.length)],
    since && kind !== 'outage' && h('small', {}, text.now.since, time(since)),
  ];
}

/** The other lines. @param {{ message?: string }} about */
export const drawAdvice = about => h('p', {}, timesOf(about)((about.message ?? '').split('\n').slice(1).join(' ')));

/**
 * The first sentence of the advice says what happens next. The rest opens on a click.
 * @param {{ message?: string, next?: NextStep }} about @param {Content[]} [more]
 */
export function drawDetails(about, more = []) {
  const { message = '', next } = about;
  const withTimes = timesOf(about);
  const lines = message.split('\n').slice(1);
  const advice = (next?.text ? lines.pop() : lines.shift()) ?? '';
  const [first] = advice.split(SentenceEnd);
  const rest = [...lines, advice.slice(first.length)].join(' ').trim();
  const hidden = [
    rest && h('p', {}, withTimes(rest)), ...more, next?.command && h('p', {}, h('code', {}, next.command)),
  ].filter(Boolean);
  if (hidden.length === 0) return h('p', {}, withTimes(first));
  return h('details', {}, h('summary', {}, first ? withTimes(first) : text.more), hidden);
}

/**
 * One line of a list of problems.
 * @typedef {object} Problem
 * @property {string} key Includes whatever can change the height or the buttons of the line.
 * @property {Content} title
 * @property {Content} [details]
 * @property {Content} [buttons]
 * @property {boolean} [isNotice]
 */

/**
 * The consequences stand among the details of their cause.
 * @param {Answers['status'] | null} status @param {Finding} finding
 * @param {string} [href] Where its name leads. @param {Content} [list] Its tasks.
 * @param {(finding: Finding, more: Content[]) => Content} [explain]
 * @returns {Problem}
 */
export function problemOf(status, finding, href, list, explain = drawDetails) {
  const { kind, name, peer, tasks, waits_for: root, actions = [] } = finding;
  const all = findingsOf(status);
  const later = all.slice(all.indexOf(finding) + 1);
  const end = later.findIndex(other => !other.caused_by);
  const consequences = later.slice(0, end < 0 ? undefined : end);
  const isNotice = !status?.problems.includes(finding);
  return {
    key: [kind, name ?? root?.task_id ?? root?.name ?? tasks?.[0]?.task_id, peer, isNotice,
      ...actions.map(step => step.action)].join(' '),
    title: describe({ ...finding, name: name ?? root?.name }, href),
    details: explain(finding, [
      ...consequences.map(other => h('p', {}, '↳ ', describe(other))), list,
      h('p', {}, h('a', { class: 'link', href: `/manual/problems#${kind}` }, text.manual.entry)),
    ]),
    isNotice,
  };
}

/** @param {Problem[]} problems */
export const drawProblems = problems => problems.length > 0 && h('ul', { key: 'problems', id: 'problems' },
  problems.map(({ key, title, details, buttons, isNotice }) => h('li', { key, class: isNotice && 'mild' },
    h('div', {}, h('h2', {}, title), details),
    h('div', { class: 'buttons' }, buttons))));
