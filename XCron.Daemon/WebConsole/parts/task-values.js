// What a task's form holds beyond the API's own fields, and the request that it all stands for.

import { may } from '../core/api.js';
import { now } from '../core/language.js';
import { fromWallTime, knownZone, readerZone, toWallTime } from '../core/zones.js';
import { isManual } from './runs.js';
import { applies, changesOf, nameAt, requestOf, valuesOf } from './task-request.js';

/** @typedef {import('./task-request.js').Values} Values */

/** @typedef {'none' | 'each' | 'unordered' | 'latest'} Answer What happens to a run that keeps failing. */

export const FirstSchedule = '*/5 * * * *';

const Once = 2;

/** A dry run calls nothing. But it needs a URL, and a free name if the key has a prefix. */
const StandInUrl = 'https://shop.example/';
const StandInName = crypto.getRandomValues(new Uint32Array(1))[0].toString(16);

/** The API refuses options that drop runs of a task in order. */
const DropsNoRun = { misfire: 'fire_all', overlap: 'queue', deadline: '' };

/** A whole minute, some ten minutes from now. */
const soon = () => Math.ceil(now() / 60 + 10) * 60;

/** The form's own values for a format: `kind`, and for @after its two parts. @param {string} format */
export function partsOf(format) {
  const [isAfter, after = '', outcome = ''] = format.match(/^\s*@after\s+(\S*)\s*(\S*)/i) ?? [];
  const kind = isAfter ? 'after' : isManual({ format }) ? 'manual' : 'repeating';
  return { kind, after, outcome: outcome.toLowerCase() };
}

/**
 * The API's own fields as text, the parts of the format, and these:
 * `when` is the time of a task that runs once, and `promise` is the {@link Answer}.
 * `chainZone` is the zone of a follower's chain, and `defaultZone` that of the node. Each is empty until it is known.
 * @param {any} task @param {boolean} [isEdited] Such a task gets no time that nobody has chosen.
 * @returns {Values}
 */
export function formValuesOf(task, isEdited) {
  const isOnce = task.type === Once;
  const parts = { ...partsOf(task.format), ...isOnce && { kind: 'once' } };
  const timezone = isOnce ? knownZone(task.timezone) ?? readerZone() : task.timezone ?? '';
  const proposed = isEdited ? '' : String(soon());
  return {
    ...valuesOf(task),
    ...parts,
    timezone,
    format: parts.kind === 'repeating' ? task.format : FirstSchedule,
    when: task.due_time ? toWallTime(Number(task.due_time), timezone) : proposed,
    promise: storedAnswerOf(task),
    chainZone: '',
    defaultZone: '',
  };
}

/** The end of the URL's path and a random part, such as settle-3f9a1c2e. @param {Values} values */
export function nameFor({ url }) {
  const word = url.match(/[^/]\/([\w-]{1,40})\/?([?#]|$)/)?.[1] ?? 'task';
  return `${word}-${crypto.getRandomValues(new Uint32Array(1))[0].toString(16)}`;
}

/** The names of the values that differ. @param {Values} one @param {Values} other */
export const differencesOf = (one, other) => Object.keys(one).filter(name => one[name] !== other[name]);

/**
 * Makes the edits that led from `before` to `edited` again, on the task as it is now. Headers and tags are merged line
 * by line, so that adding one header does not put back the old value of another.
 * @param {Values} edited @param {Values} before @param {Values} current @returns {Values}
 */
export function rebase(edited, before, current) {
  const values = { ...current };
  for (const name of differencesOf(edited, before)) {
    const [own, old, theirs] = [edited, before, current].map(one => (one[name] ?? '').split('\n'));
    const kept = theirs.filter(line => line && (own.includes(line) || !old.includes(line)));
    const added = own.filter(line => !old.includes(line) && !kept.includes(line));
    values[name] = ['headers', 'tags'].includes(name) ? [...kept, ...added].join('\n') : edited[name];
  }
  return values;
}

/** @param {Partial<Task>} task @returns {Answer} */
function storedAnswerOf({ in_order, done_within, only_latest }) {
  if (in_order) return 'each';
  if (only_latest) return 'latest';
  return done_within ? 'unordered' : 'none';
}

/** The zone of the form's times. It is the reader's while the task's is not known. @param {Values} values */
export function zoneIn({ kind, timezone, chainZone, defaultZone }) {
  const ofEmptyField = kind === 'repeating' ? defaultZone : '';
  return knownZone(kind === 'after' ? chainZone : timezone.trim() || ofEmptyField) ?? readerZone();
}

// A time in the form is either a moment in Unix seconds, or what a clock shows: "2026-12-24T08:00". When the zone
// changes, a stored or proposed moment stays the same moment, and a typed 08:00 stays 08:00.

/** @param {string} time */
const isWallTime = time => time.includes('T');

/** For a datetime-local input. @param {Values} values @param {string} name */
export function wallTimeIn(values, name) {
  const time = values[name];
  return !time || isWallTime(time) ? time : toWallTime(Number(time), zoneIn(values));
}

/** In Unix seconds; empty if the field is. @param {Values} values @param {string} name */
export function momentIn(values, name) {
  const time = values[name];
  return isWallTime(time) ? String(fromWallTime(time, zoneIn(values))) : time;
}

/** With a date, a time and a zone, the task keeps its zone. @param {Values} values */
function onceOf(values) {
  if (!values.when) return { format: '', timezone: '' };
  const wallTime = wallTimeIn(values, 'when');
  const moment = momentIn(values, 'when');
  const isInRepeatedHour = fromWallTime(wallTime, zoneIn(values)) < Number(moment);
  if (isInRepeatedHour) return { format: moment, timezone: '' };
  return { format: wallTime.replace('T', ' ').replace(/( \d\d:\d\d):00$/, '$1'), timezone: sentZoneOf(values) };
}

/** The API judges a zone that the browser does not know. @param {Values} values */
const sentZoneOf = values => values.timezone.trim() || readerZone();

/** The control for a field of the request. @param {string} path @param {Values} values */
export function controlAt(path, { kind }) {
  if (path !== 'format') return nameAt(path);
  return kind === 'once' ? 'when' : kind === 'after' ? 'after' : 'format';
}

/** The values with the type and the format that the API expects. @param {Values} values @returns {Values} */
export const withFormat = values => ({
  ...values,
  type: values.kind === 'once' ? '2' : '1',
  ...values.kind === 'once' && onceOf(values),
  ...values.kind === 'after' && { format: `@after ${values.after.trim()} ${values.outcome}` },
  ...values.kind === 'manual' && { format: '@manual' },
});

/** The answers that this schedule allows. @param {Values} values @returns {Answer[]} */
export function answersFor(values) {
  const task = withFormat(values);
  if (applies('done_within', task)) return ['none', 'each', 'unordered', 'latest'];
  const followsSuccess = values.kind === 'after' && ['', 'succeeds'].includes(values.outcome);

  // An order that no longer fits is not dropped silently. It stays in sight, and the API says why it is refused.
  const isInOrder = values.promise === 'each' && applies('in_order', task);
  const hasLaterRuns = values.kind !== 'manual' || values.promise === 'latest';

  /** @type {Answer[]} */
  const answers = followsSuccess || isInOrder ? ['none', 'each'] : ['none'];
  return hasLaterRuns && applies('only_latest', task) ? [...answers, 'latest'] : answers;
}

/** @param {Values} values @returns {Answer} */
export const answerIn = values => answersFor(values).find(answer => answer === values.promise) ?? 'none';

/**
 * The options that the answer stands for. They are never written into the form, so nothing is lost by trying an
 * answer and going back. That is also why `values.in_order` still says how the task is stored.
 * @param {Values} values
 */
function optionsOfAnswer(values) {
  const answer = answerIn(values);
  const isInOrder = answer === 'each';
  const beginsOrder = isInOrder && values.in_order !== 'true';
  return {
    in_order: String(isInOrder),
    only_latest: String(answer === 'latest'),
    done_within: answer === 'none' ? '' : values.done_within,
    needs: isInOrder ? values.needs : '',
    ...beginsOrder && DropsNoRun,
  };
}

/** @param {Values} values @returns {Values} */
const fieldsOf = values => ({
  ...withFormat(values),
  ...optionsOfAnswer(values),
  start_at: momentIn(values, 'start_at'),
  end_at: momentIn(values, 'end_at'),
});

/** The values on which the times of a task depend. */
export const Timing = [
  'kind', 'when', 'format', 'timezone', 'calendar', 'day_off', 'working_days', 'start_at', 'end_at', 'max_runs',
  'promise', 'done_within',
];

/**
 * The request that asks for the next runs. It leaves out the other edits, which may be only half typed.
 * @param {Values} saved @param {Values} values @param {Task} [task] The one that is edited.
 */
export function dryRunOf(saved, values, task) {
  const timing = Object.fromEntries(Timing.map(name => [name, values[name]]));
  if (task) {
    // An update needs at least one field, so the title is sent as it is.
    const body = { title: task.title ?? null, ...updateOf(saved, { ...saved, ...timing }, task) };
    return { call: 'updateTask', body: { ...body, dry_run: true } };
  }

  const url = /^https?:\/\/\w/i.test(values.url) ? values.url : StandInUrl;
  const name = may.names && may.names + StandInName;
  const body = creationOf({ ...formValuesOf({ format: '' }), ...timing, url, name });
  return { call: 'createTask', body: { ...body, dry_run: true } };
}

/**
 * The body of createTask. A new follower gets the zone of its chain.
 * @param {Values} values @param {Task} [template] @throws {import('./task-request.js').Unreadable}
 */
export const creationOf = (values, template) =>
  requestOf({ ...fieldsOf(values), ...values.kind === 'after' && { timezone: values.chainZone } }, template);

/**
 * The body of updateTask.
 * @param {Values} saved @param {Values} values @param {Task} task @throws {import('./task-request.js').Unreadable}
 */
export function updateOf(saved, values, task) {
  const [before, after] = [saved, values].map(one => requestOf(fieldsOf(one), task));
  const changes = changesOf(before, after);

  // The form may show a time and a zone that are not stored like this, so neither is sent without the other.
  const movesOnce = values.kind === 'once' && ('format' in changes || 'timezone' in changes);
  return { task_id: task.task_id, ...changes, ...movesOnce && { format: after.format, timezone: after.timezone } };
}
