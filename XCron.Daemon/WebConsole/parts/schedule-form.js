// The part of a task's form that says when it runs, and explains what was typed.

import { get, may, post, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, now, text } from '../core/language.js';
import { redraw } from '../core/router.js';
import { readerZone } from '../core/zones.js';
import { words } from '../texts/edit.js';
import { choice, errorOf, input, select } from './form.js';
import { drawDaysOff, drawReadings, drawTimes } from './schedule-preview.js';
import { lineTo } from './steps.js';
import { numbers, takesCalendar } from './task-request.js';
import { controlAt, momentIn, Timing, wallTimeIn, withFormat, zoneIn } from './task-values.js';

/** @typedef {import('./form.js').Form} Form */

const Delays = [60, 600, 3600, 86400];
const LongestChain = 100;
const TaskName = /^[\w.:/-]{1,128}$/;

/** The values on which the explanation depends. */
export const Explained = [...Timing, 'after', 'url'];

/** @extends {Question<'createTask'>} */
class DryRun extends Question {
  /** @override @param {Record<string, any>} request */
  async *answers({ call, body }) {
    yield post(call, body);
  }
}

export class ScheduleForm {
  #preview = new Question('previewSchedule');
  /** @type {Record<string, DryRun>} By kind, so that no kind shows the times of another. */
  #dryRuns = { once: new DryRun('createTask'), repeating: new DryRun('createTask') };
  #calendars = new Question('listCalendars');
  #predecessors = new Question('listTasks');
  #zones = h('datalist', { id: 'zones' }, Intl.supportedValuesOf('timeZone').map(value => h('option', { value })));

  /**
   * @param {Form} form @param {boolean} isStored A stored task keeps its type.
   * @param {() => object} dryRun The request that asks for the next runs.
   */
  constructor(form, isStored, dryRun) {
    this.form = form;
    this.isStored = isStored;
    this.dryRun = dryRun;
  }

  /** Asks for the calendars. Their fields would move the form if they came later. */
  load() {
    return this.#calendars.ask();
  }

  async explain() {
    const { kind, after, when } = this.form.values;
    if (kind === 'repeating') await this.#askForPreview();
    const hasTimes = kind === 'repeating' ? this.#preview.isCurrent : kind === 'once' && when;
    if (hasTimes && may.write && kind === this.form.values.kind) await this.#dryRuns[kind].ask(this.dryRun());
    if (kind !== 'after') return;
    await Promise.all([
      this.#predecessors.ask({ q: after.trim(), type: 1, limit: 20, partial: 'true' }), this.#findChainZone(),
    ]);
  }

  async #askForPreview() {
    const { format, timezone, calendar, day_off, working_days } = this.form.values;
    const rule = calendar && takesCalendar(withFormat(this.form.values))
      && { calendar, day_off, working_days: numbers.read(working_days).join() };

    // The days off that are listed begin with the first run.
    const start = Number(momentIn(this.form.values, 'start_at'));
    const after = start > now() ? Math.ceil(start) - 1 : undefined;
    await this.#preview.ask({ format: format.normalize('NFKC'), timezone: timezone.trim(), after, count: 5, ...rule });
    const { data, error } = this.#preview;
    if (!timezone.trim() && !error) this.#learn({ defaultZone: data?.timezone ?? '' });
  }

  async #findChainZone() {
    const { after } = this.form.values;
    const chainZone = await zoneOfChain(after.trim()).catch(() => '');
    if (after === this.form.values.after) this.#learn({ chainZone });
  }

  /** Unlike an edit, this leaves an error at its field. @param {Form['values']} values */
  #learn(values) {
    this.form.values = { ...this.form.values, ...values };
    redraw();
  }

  draw() {
    const { form } = this;
    const { kind } = form.values;
    const isFixed = (/** @type {string} */ other) => this.isStored && (other === 'once') !== (kind === 'once');
    return [
      choice(form, 'kind', words.when, words.kinds, isFixed),
      kind === 'once' && this.#drawOnce(),
      kind === 'after' && this.#drawAfter(),
      kind === 'manual' && this.#drawManual(),
      kind === 'repeating' && this.#drawRepeating(),
    ];
  }

  /** @param {Record<string, any>} [properties] @param {string} [hint] */
  #drawZone(properties, hint) {
    return [input(this.form, 'timezone', { list: 'zones', ...properties }, hint), this.#zones];
  }

  #drawOnce() {
    const { form, isStored } = this;
    const { when } = form.values;
    return [
      h('div', { key: 'once', class: 'pair' },
        timeInput(form, 'when', { required: !isStored }, isStored && !when ? words.keepsItsTime : ''),
        this.#drawZone({ placeholder: readerZone() })),
      h('p', { class: 'suggestions' }, Delays.map(delay => h('button', {
        type: 'button', onclick: () => form.set('when', String(Math.floor(now() + delay))),
      }, text.time.ahead(duration(delay))))),
      h('div', { key: 'moment', class: 'meaning once' }, when && this.#drawNextRuns()),
    ];
  }

  /** The times that the server would schedule, or why it would refuse them. */
  #drawNextRuns() {
    const { data, error, refusal, isCurrent } = this.#dryRuns[this.form.values.kind];
    if (!error) return isCurrent && drawTimes(data?.next_runs ?? [], zoneIn(this.form.values));

    // The server may allow only certain hosts, and so refuse the URL that stands in for a missing one.
    if (refusal?.field === 'callback.url') return h('p', { class: 'quiet' }, words.needsUrl);
    const { message } = errorOf(refusal, path => controlAt(path, this.form.values));
    return message !== this.form.error?.message && h('p', { class: 'error' }, message);
  }

  #drawAfter() {
    const { chainZone } = this.form.values;
    return [
      h('div', { key: 'after', class: 'pair' },
        input(this.form, 'after', { required: true, list: 'predecessors', placeholder: 'pay/settle' }),
        select(this.form, 'outcome', ['', 'fails', 'ends'], words.outcomes),
        h('datalist', { id: 'predecessors' },
          this.#predecessors.data?.tasks.map(({ name }) => name && h('option', { value: name })))),
      h('p', { key: 'chain', id: 'chain-zone', class: 'quiet', 'aria-live': 'polite' }, words.chainZone(chainZone)),
    ];
  }

  #drawManual() {
    return [
      h('p', { key: 'manual', class: 'quiet' }, words.manual),
      h('div', { key: 'zone', class: 'rule' }, this.#drawZone({}, words.zoneOfRuns)),
    ];
  }

  #drawRepeating() {
    const { form } = this;
    const { error, refusal } = this.#preview;
    const mistake = error ? errorOf(refusal) : null;
    const marks = (/** @type {string} */ name) =>
      mistake && (mistake.field || 'format') === name && { 'aria-invalid': 'true', 'aria-describedby': 'meaning' };
    const names = this.#calendars.data?.calendars.map(({ name }) => name) ?? [];
    return [
      h('div', { key: 'format', class: 'pair schedule' },
        input(form, 'format', { class: 'code-input', required: true, ...marks('format') }),
        this.#drawZone({ placeholder: form.values.defaultZone, ...marks('timezone') })),
      h('p', { class: 'suggestions' }, Object.entries(words.schedules).map(([schedule, name]) => h('button', {
        type: 'button', onclick: () => form.set('format', schedule),
        'aria-pressed': String(schedule === form.values.format),
      }, name))),
      names.length > 0 && takesCalendar(withFormat(form.values)) && drawRule(form, names),
      this.#drawMeaning(mistake?.message),
    ];
  }

  /** @param {string} [mistake] */
  #drawMeaning(mistake) {
    const { error, refusal, data } = this.#preview;
    /** @type {typeof data} */
    const preview = error ? refusal?.data : data;
    const readings = preview?.readings;
    const description = preview?.description && [preview.description, ' ', h('small', {}, preview.timezone)];

    // After a refused save, the same text already stands at its field.
    const meaning = mistake ? mistake !== this.form.error?.message && mistake : description;
    return [
      readings ? drawReadings(this.form, readings) : h('div', { key: 'meaning', class: 'meaning' },
        h('p', { id: 'meaning', class: error && 'error', 'aria-live': 'polite' }, meaning),
        !error && this.#drawNextRuns()),
      !readings && preview?.days_off && drawDaysOff(preview.days_off),
      h('p', { key: 'warnings', class: 'warning', 'aria-live': 'polite' }, !readings && preview?.warnings?.join(' ')),
    ];
  }
}

/** The zone of the first task of a chain. @param {string} name Of any task in it, perhaps only half typed. */
async function zoneOfChain(name) {
  if (!TaskName.test(name)) return '';

  // A name comes before all longer ones that begin with it.
  const { tasks: [task] } = await get('listTasks', { name_prefix: name, order: 'name', limit: 1 });
  if (task?.name !== name) return '';
  const [first] = await lineTo(task, LongestChain);
  return first.timezone ?? '';
}

/**
 * A date and a time in the zone of the form.
 * @param {Form} form @param {string} name @param {Record<string, any>} properties @param {string} hint
 */
export const timeInput = (form, name, properties, hint) =>
  input(form, name, { type: 'datetime-local', step: 1, value: wallTimeIn(form.values, name), ...properties }, hint);

/** @param {Form} form @param {string[]} calendars */
const drawRule = (form, calendars) => h('div', { key: 'rule', class: 'rule' },
  select(form, 'calendar', ['', ...calendars], { '': words.noCalendar }),
  form.values.calendar && [
    select(form, 'day_off', ['', 'skip', 'next', 'previous'], words.daysOff),
    input(form, 'working_days', { class: 'code-input' }),
  ]);
