// The part of a task's form that says when it runs, and explains what was typed.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, dateAndClock, day, duration, now, number, text, time } from '../core/language.js';
import { zone } from '../core/zones.js';
import { words } from '../texts/edit.js';
import { choice, errorOf, input, select } from './form.js';
import { isManual } from './runs.js';
import { moment, numbers, takesCalendar } from './task-request.js';

/** @typedef {import('./form.js').Form} Form */
/** @typedef {import('./task-request.js').Values} Values */

const Delays = [60, 600, 3600, 86400];
const DaysOffShown = 12;

/** The values on which the explanation depends. */
export const Explained = ['kind', 'format', 'timezone', 'calendar', 'day_off', 'working_days', 'after'];

/** The form's own values for a format: `kind`, and for @after its two parts. @param {string} format */
export function partsOf(format) {
  const [isAfter, after = '', outcome = ''] = format.match(/^\s*@after\s+(\S*)\s*(\S*)/i) ?? [];
  const kind = isAfter ? 'after' : isManual({ format }) ? 'manual' : 'repeating';
  return { kind, after, outcome: outcome.toLowerCase() };
}

/** The values with the type and the format that the API expects. @param {Values} values @returns {Values} */
export const withFormat = values => ({
  ...values,
  type: values.kind === 'once' ? '2' : '1',
  ...values.kind === 'once' && { format: moment.read(values.when), timezone: '' },
  ...values.kind === 'after' && { format: `@after ${values.after.trim()} ${values.outcome}` },
  ...values.kind === 'manual' && { format: '@manual' },
});

export class ScheduleForm {
  #preview = new Question('previewSchedule');
  #calendars = new Question('listCalendars');
  #predecessors = new Question('listTasks');
  #zones = h('datalist', { id: 'zones' }, Intl.supportedValuesOf('timeZone').map(value => h('option', { value })));

  /** @param {Form} form @param {boolean} isStored A stored task keeps its type. */
  constructor(form, isStored) {
    this.form = form;
    this.isStored = isStored;
  }

  /** Asks for the calendars. Their fields would move the form if they came later. */
  load() {
    return this.#calendars.ask();
  }

  async explain() {
    const { kind, format, timezone, calendar, day_off, working_days, after } = this.form.values;
    const rule = calendar && takesCalendar(withFormat(this.form.values))
      && { calendar, day_off: day_off === 'skip' ? '' : day_off, working_days: numbers.read(working_days).join() };
    const schedule = format.normalize('NFKC');
    if (kind === 'repeating') await this.#preview.ask({ format: schedule, timezone, count: 5, ...rule });
    if (kind === 'after') await this.#predecessors.ask({ q: after.trim(), type: 1, limit: 20, partial: 'true' });
  }

  draw() {
    const { form } = this;
    const { kind } = form.values;
    const isFixed = (/** @type {string} */ other) => this.isStored && (other === 'once') !== (kind === 'once');
    return [
      choice(form, 'kind', words.when, words.kinds, isFixed),
      kind === 'once' ? drawMoment(form)
        : kind === 'after' ? this.#drawAfter()
        : kind === 'manual' ? h('p', { key: 'manual', class: 'quiet' }, words.manual)
        : this.#drawRepeating(),
    ];
  }

  #drawAfter() {
    return h('div', { key: 'after', class: 'pair' },
      input(this.form, 'after', { required: true, list: 'predecessors', placeholder: 'pay/settle' }),
      select(this.form, 'outcome', ['', 'fails', 'ends'], words.outcomes),
      h('datalist', { id: 'predecessors' },
        this.#predecessors.data?.tasks.map(({ name }) => name && h('option', { value: name }))));
  }

  #drawRepeating() {
    const { form } = this;
    const { error, refusal, data } = this.#preview;
    /** @type {typeof data} */
    const preview = error ? refusal?.data : data;
    const mistake = error ? errorOf(refusal) : null;

    // After a refused save, the same text already stands at its field.
    const meaning = mistake ? mistake.message !== form.error?.message && mistake.message : preview?.description;
    const marks = (/** @type {string} */ name) =>
      mistake && (mistake.field || 'format') === name && { 'aria-invalid': 'true', 'aria-describedby': 'meaning' };
    const readings = preview?.readings;
    const names = this.#calendars.data?.calendars.map(({ name }) => name) ?? [];
    return [
      h('div', { key: 'format', class: 'pair' },
        input(form, 'format', { class: 'code-input', required: true, ...marks('format') }),
        input(form, 'timezone', { list: 'zones', placeholder: zone(), ...marks('timezone') }),
        this.#zones),
      h('p', { class: 'suggestions' }, Object.entries(words.schedules).map(([schedule, name]) => h('button', {
        type: 'button', onclick: () => form.set('format', schedule),
        'aria-pressed': String(schedule === form.values.format),
      }, name))),
      names.length > 0 && takesCalendar(withFormat(form.values)) && drawRule(form, names),
      readings ? drawReadings(form, readings) : h('div', { key: 'meaning', class: 'meaning' },
        h('p', { id: 'meaning', class: error && 'error', 'aria-live': 'polite' }, meaning),
        h('ol', {}, preview?.times.map(unix => h('li', { key: unix },
          time(unix, dateAndClock), h('small', { class: 'wide-only' }, ahead(unix)))))),
      !readings && preview?.days_off && drawDaysOff(preview.days_off),
      h('p', { key: 'warnings', class: 'warning', 'aria-live': 'polite' }, !readings && preview?.warnings?.join(' ')),
    ];
  }
}

/** @param {Form} form */
const drawMoment = form => [
  input(form, 'when', { type: 'datetime-local', step: 1, required: true }),
  h('p', { class: 'suggestions' }, Delays.map(delay => h('button', {
    type: 'button', onclick: () => form.set('when', moment.show(now() + delay)),
  }, text.time.ahead(duration(delay))))),
];

/** @param {Form} form @param {string[]} calendars */
const drawRule = (form, calendars) => h('div', { key: 'rule', class: 'rule' },
  select(form, 'calendar', ['', ...calendars], { '': words.noCalendar }),
  form.values.calendar && [
    select(form, 'day_off', ['skip', 'next', 'previous'], words.daysOff),
    input(form, 'working_days', { class: 'code-input' }),
  ]);

/** @param {Form} form @param {Reading[]} readings */
const drawReadings = (form, readings) => h('fieldset', { key: 'readings', class: 'readings' },
  h('legend', { id: 'meaning' }, words.ambiguous),
  readings.map(({ dialect, format, description }) => h('button', {
    type: 'button', onclick: () => form.set('format', format),
  }, description, h('small', {}, words.dialects[dialect] ?? dialect, ' · ', h('code', {}, format)))));

/** @param {DayOff[]} days */
const drawDaysOff = days => h('div', { key: 'days-off', class: 'days-off' },
  h('h2', {}, words.changedRuns),
  h('ul', { class: 'names' },
    days.slice(0, DaysOffShown).map(({ date, moved_to }) =>
      h('li', {}, h('s', {}, day(date)), moved_to ? ` → ${day(moved_to)}` : ` ${text.outcome.skipped}`)),
    days.length > DaysOffShown && h('li', {}, text.others(number(days.length - DaysOffShown)))));
