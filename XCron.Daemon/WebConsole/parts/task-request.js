// A task as the fields of a form, and as the request that creates or changes it.

import { text as texts } from '../core/language.js';
import { fromWallTime, toWallTime } from '../core/zones.js';
import { isManual } from './runs.js';

/** @typedef {Record<string, string>} Values What stands in the form, by field. */

/** @typedef {{ read: (text: string, stored?: any) => any, show: (value: any) => string }} Kind */

const words = { read: (/** @type {string} */ text) => text.trim(), show: String };

const exactText = { read: String, show: String };

const amount = { read: Number, show: String };

const json = { read: (/** @type {string} */ text) => JSON.parse(text), show: JSON.stringify };

/** How people write each unit of the API. */
const Units = {
  w: /weeks?|星期|周/g, d: /days?|天|日/g, h: /hours?|hrs?|小时|时/g, m: /minutes?|mins?|分钟|分/g,
  s: /seconds?|secs?|秒钟|秒/g,
};

/** Seconds, or a text such as "5h", "1 day" or "5小时", also in full-width signs. The API names what is wrong. */
export const period = {
  read(/** @type {string} */ text) {
    const typed = text.normalize('NFKC').replace(/(?<=\D)[\s个]+|[\s个]+(?=\D)/g, '').trim();
    return Number(typed) || Object.entries(Units).reduce((read, [unit, words]) => read.replace(words, unit), typed);
  },
  show(/** @type {number} */ seconds) {
    const { days, hour, minute, second } = texts.time;
    return seconds > 86400 && seconds % 86400 === 0 ? days(seconds / 86400)
      : seconds && seconds % 3600 === 0 ? `${seconds / 3600} ${hour}`
      : seconds && seconds % 60 === 0 ? `${seconds / 60} ${minute}`
      : `${seconds} ${second}`;
  },
};

/** An input method for Chinese writes full-width spaces, digits and stars. */
const schedule = { read: (/** @type {string} */ text) => text.normalize('NFKC').trim(), show: String };

/** Checked, and kept as text. */
const exactJson = { read: (/** @type {string} */ text) => (JSON.parse(text), text.trim()), show: String };

/** JSON with the expected values, or the whole response. A text that begins like JSON stands in quotes. */
const expected = {
  read: (/** @type {string} */ text) => /^\s*[{"]/.test(text) ? exactJson.read(text) : JSON.stringify(text.trim()),
  show: (/** @type {string} */ value) => /^"(?!\s|\{|\\"|\\u0022)/.test(value) ? JSON.parse(value) : value,
};

/** "1, -1". What is no number is sent as it is, so that the API names it. */
export const numbers = {
  read: (/** @type {string} */ text) => text.split(/[,，\s]+/).filter(Boolean).map(part => Number(part) || part),
  show: (/** @type {number[]} */ value) => value.join(', '),
};

const names = { ...numbers, read: (/** @type {string} */ text) => text.split(/[,，\s]+/).filter(Boolean) };

/** "name: value", one a line. A line that was not edited keeps its spaces. @type {Kind} */
const pairs = {
  read(text, stored = {}) {
    const read = text.split('\n').filter(line => line.trim()).map(line => {
      const colon = line.indexOf(':');
      if (colon < 1) throw new SyntaxError(line);
      return Object.entries(stored).find(pair => pair.join(': ') === line)
        ?? [line.slice(0, colon).trim(), line.slice(colon + 1).trim()];
    });

    // An object would keep only the last one. The API judges names that differ in case.
    const twice = read.find(([name], place) => read.findIndex(([other]) => other === name) < place);
    if (twice) throw new Unreadable('', twice[0]);
    return Object.fromEntries(read);
  },
  show: value => Object.entries(value).map(pair => pair.join(': ')).join('\n'),
};

/** A moment in the zone of the page, as the browser's own control has it: "2026-12-24T08:00:00". */
export const moment = {
  read: (/** @type {string} */ text) => String(fromWallTime(text)),
  show: (/** @type {string | number} */ unix) => toWallTime(Number(unix)),
};

/** @param {Values} values */
const isRepeating = values => values.type === '1';

/** Its times come from a schedule or from a predecessor. @param {Values} values */
const isScheduled = values => isRepeating(values) && !isManual(values);

/** @param {Values} values */
const hasDueTimes = values => !/^\s*@(after|manual)\b/i.test(values.format);

/** @param {Values} values */
export const takesCalendar = values => isRepeating(values) && !/^\s*@(after|delay|manual)\b/i.test(values.format);

/** @param {Values} values */
const hasCalendar = values => takesCalendar(values) && values.calendar !== '';

/** @param {Values} values */
const countsAttempts = values => values.retry_for.trim() === '';

/**
 * In the request's order. `within` and `as`: where the API has it. `applies`: otherwise the API would refuse it.
 * `usual`: a default that is the same for every task, and is not sent. A field with any other default starts empty.
 * @type {Record<string, {
 *   kind: Kind, within?: string, as?: string, usual?: string, applies?: (values: Values) => boolean }>}
 */
const Fields = {
  type: { kind: amount },
  format: { kind: schedule },
  timezone: { kind: words },
  calendar: { kind: words, applies: takesCalendar },
  day_off: { kind: words, applies: hasCalendar },
  working_days: { kind: numbers, applies: hasCalendar },
  name: { kind: words },
  title: { kind: words },
  url: { kind: words, within: 'callback' },
  method: { kind: words, within: 'callback', usual: 'POST' },
  body: { kind: exactJson, within: 'callback', usual: '{}', applies: values => values.sends === 'body' },
  text: { kind: exactText, within: 'callback', applies: values => values.sends === 'text' },
  headers: { kind: pairs, within: 'callback' },
  timeout: { kind: period, within: 'callback' },
  expect: { kind: expected, within: 'callback' },
  ok_status: { kind: numbers, within: 'callback' },
  job_timeout: { kind: period, within: 'async', as: 'timeout' },
  heartbeat: { kind: period, within: 'async' },
  must_report: { kind: json, within: 'async', applies: values => values.job_timeout.trim() !== '' },
  retry_for: { kind: period, within: 'retry', as: 'for' },
  max_attempts: { kind: amount, within: 'retry', applies: countsAttempts },
  min_backoff: { kind: period, within: 'retry', applies: countsAttempts },
  max_backoff: { kind: period, within: 'retry', applies: countsAttempts },
  misfire: { kind: words, usual: 'fire_once', applies: values => isRepeating(values) && hasDueTimes(values) },
  overlap: { kind: words, usual: 'queue', applies: isRepeating },
  done_within: { kind: period, applies: takesCalendar },
  only_latest: { kind: json, usual: 'false', applies: isRepeating },
  in_order: { kind: json, usual: 'false', applies: isScheduled },
  needs: { kind: names, applies: isScheduled },
  deadline: { kind: period },
  jitter: { kind: period, applies: hasDueTimes },
  start_at: { kind: words, applies: isScheduled },
  end_at: { kind: words, applies: isScheduled },
  max_runs: { kind: amount, applies: isScheduled },
  keep_runs: { kind: amount, usual: '20' },
  queue: { kind: words, usual: 'default' },
  tags: { kind: pairs },
  alert: { kind: json, usual: 'true' },
  paused: { kind: json, usual: 'false' },
};

/** Whether a task with these values can have the field. @param {string} name @param {Values} values */
export const applies = (name, values) => Fields[name].applies?.(values) ?? true;

/** Whether a field of the API, such as "retry.for", is a duration. @param {string} path */
export const isPeriod = path => Fields[nameAt(path)]?.kind === period;

/** The name in the form for a path in the request, such as "callback.url". @param {string} path */
export const nameAt = path =>
  Object.entries(Fields).find(([name, { within, as = name }]) => path === `${within}.${as}`)?.[0] ?? path;

/** The text of a field is not in the syntax of its kind. */
export class Unreadable extends Error {
  /** @param {string} field @param {string} [twice] The name that two of its lines have. */
  constructor(field, twice) {
    super(field);
    this.field = field;
    this.twice = twice;
  }
}

/** @param {any} task Or a request. @param {string} name */
function valueIn(task, name) {
  const { within, as = name } = Fields[name];
  return (within ? task[within] : task)?.[as];
}

/** @param {any} request @param {string} name @param {unknown} value */
function put(request, name, value) {
  const { within, as = name } = Fields[name];
  (within ? (request[within] ??= {}) : request)[as] = value;
}

/** @param {any} task As queryTask shows it. @returns {Values} `sends` names the field that has the body. */
export const valuesOf = task => ({
  ...Object.fromEntries(Object.entries(Fields).map(([name, { kind, usual = '' }]) => {
    const value = valueIn(task, name);
    return [name, value === undefined ? usual : kind.show(value)];
  })),
  sends: valueIn(task, 'text') === undefined ? 'body' : 'text',
});

/**
 * The request that creates the task, without what goes without saying.
 * @param {Values} values
 * @param {any} [task] The task that the values came from. A field that was not edited has its exact value, because a
 * control cannot show everything, such as the spaces around the value of a header.
 * @returns {any} @throws {Unreadable}
 */
export function requestOf(values, task = {}) {
  const request = {};
  for (const [name, { kind, usual }] of Object.entries(Fields)) {
    const [value, stored] = [values[name], valueIn(task, name)];
    const isUsual = kind !== exactText && [usual, ''].includes(value.trim());
    if (isUsual || !applies(name, values)) continue;
    try {
      const isAsStored = kind !== period && stored !== undefined && value === kind.show(stored);
      put(request, name, isAsStored ? stored : kind.read(value, stored));
    } catch (failure) {
      throw new Unreadable(name, failure instanceof Unreadable ? failure.twice : undefined);
    }
  }
  return request;
}

/** What was typed stays when it is to be sent in the other way. @param {Values} values @param {string} sends */
export function switchBody(values, sends) {
  const typed = values[values.sends];
  const isEmpty = typed === (Fields[values.sends].usual ?? '');
  return { sends, [sends]: isEmpty ? Fields[sends].usual ?? '' : typed };
}

/** What updateTask is to change; null resets a field. @param {any} before A request. @param {any} after Another. */
export function changesOf(before, after) {
  /** @type {any} */
  const changes = {};
  for (const name in Fields) {
    const value = valueIn(after, name);
    if (JSON.stringify(value) !== JSON.stringify(valueIn(before, name))) put(changes, name, value ?? null);
  }
  for (const group of ['async', 'retry']) {
    if (before[group] && !after[group]) changes[group] = null;
  }

  // An update that removes done_within would also remove only_latest.
  if (changes.done_within === null && after.only_latest) changes.only_latest = true;
  return changes;
}
