// What people did to a task: its changes, which stand between its runs, and who has paused it.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text, time } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { words } from '../texts/changes.js';
import { isPeriod, period } from './task-request.js';

const PageSize = 20;
const MaxInOneCall = 1000;

/** The user is only what the client claims, so the key or the address is always named. */
export const whoOf = (by = '', user = '') => user ? words.claims(by, user).trim() : by;

/** A note in a script that runs from right to left must not reorder its line. @param {string | undefined} note */
export const drawNote = note => note && [' · ', h('bdi', {}, words.note(note))];

/** Who has paused a task, when and why. A pause from before 0.4 has none of these. @param {Task} task */
export const drawPause = ({ paused_by: by, pause_user: user, pause_time, paused_until, pause_note }) => [
  by === 'restore' || by === 'http_410' ? words[by] : by || user ? words.pausedBy(whoOf(by, user)) : words.paused,
  pause_time && [' · ', time(pause_time)],
  paused_until && [' · ', words.ends, time(paused_until)],
  drawNote(pause_note),
];

/** @param {string} id Of the task. */
export function openChanges(id) {
  const question = new Question('listChanges', 2000);
  let limit = PageSize;

  /** @param {'ask' | 'refresh'} how */
  const load = how => question[how]({ task_id: id, limit });

  const showMore = async () => {
    limit = Math.min(4 * limit, MaxInOneCall);
    await load('ask');
    release('changes');
  };

  return {
    load,

    /** For the list of runs, newest first. */
    rows: () => holdStill('changes', question.data?.changes ?? [], change => JSON.stringify(change), 'runs')
      .map(change => ({ time: Number(change.time), row: drawChange(change) })),

    drawEnd: () => question.error ? h('p', { class: 'error' }, question.error)
      : question.data?.next_cursor && limit < MaxInOneCall
        && h('button', { key: 'changes', class: 'more', onclick: showMore }, words.more),
  };
}

/**
 * @param {Change} change @param {(unix: number) => string} [format]
 * @param {import('../core/elements.js').Content} [subject] What was changed, in a list that has several.
 */
export function drawChange(change, format, subject) {
  const { action, by, user, note, count, scheduled_time, until, fields = [] } = change;
  const facts = [
    subject,
    by === 'http_410' ? words[by] : (by || user) && words.by(whoOf(by, user)),
    !subject && Number(count) > 1 && words.among(number(Number(count))),
    scheduled_time && [words.scheduled, time(scheduled_time, format)],
    until && [action === 'pause' ? words.ends : words.until, time(until, format)],
  ].filter(Boolean);
  return h('li', { key: `${change.time} ${action} ${change.name}`, class: 'change' },
    time(change.time, format),
    h('span', {}, words.actions[action] ?? action),
    h('div', { class: 'result' },
      facts.map((fact, place) => [place > 0 && ' · ', fact]),
      drawNote(note),
      action === 'run' ? drawBody(change) : action !== 'create' && fields.map(field => drawField(field, change))));
}

/** What was changed. The beginning that the names of one task share is its whole name. @param {Change} change */
export function drawSubject({ kind, task_id, count, name_prefix, name = count === 1 ? name_prefix : undefined }) {
  if (kind !== 'task' && !count) return h('strong', {}, `${words.kinds[kind] ?? kind} ${name ?? ''}`);
  const task = task_id ?? name;
  if (task) return h('a', { class: 'name', href: `/tasks/${task}` }, name ?? task_id);
  if (count === 1) return h('strong', {}, words.unnamed);
  return h('strong', {}, text.tasks.count(number(Number(count))), name_prefix && ` ${name_prefix}…`);
}

/** The body that a run got in place of its task's. @param {Change} change */
const drawBody = ({ after = {} }) =>
  Object.entries(after).map(([field, value]) => h('p', {}, h('code', {}, field, ': ', String(value))));

/** @param {string} field @param {Change} change */
function drawField(field, { before, after }) {
  const [old, now] = [before, after].map(values => {
    const value = values?.[field];
    if (typeof value === 'number' && isPeriod(field)) return period.show(value);
    return value === undefined ? words.none : typeof value === 'string' ? value : JSON.stringify(value);
  });
  return h('p', {}, h('code', {}, field, ': ', old === now ? words.hidden : [h('del', {}, old), ' → ', now]));
}
