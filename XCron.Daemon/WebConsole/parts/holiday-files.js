// Loads files of holidays. The node reads them as "xcron calendar load" does. This shows what their days become, and
// asks about those that a person must decide.

import { post } from '../core/api.js';
import { h } from '../core/elements.js';
import { day, number, text } from '../core/language.js';
import { confirmLoss } from '../core/notices.js';
import { words } from '../texts/calendars.js';

const MaxBytes = 4 << 20;
const Meanings = /** @type {const} */ (['undecided', 'off', 'on', 'skip']);
const Encodings = ['', 'gbk', 'big5', 'shift_jis', 'windows-1252'];

/** @typedef {Answers['readHolidays']} Answer */
/** @typedef {Answer['files'][number]['groups'][number]} Group */

/**
 * @param {File[]} files @param {object} calendar As setCalendar takes it.
 * @returns {Promise<{ calendar: Answer['calendar'], warnings: string[] }>} No calendar if the reader has cancelled.
 */
export async function loadHolidays(files, calendar) {
  if (files.reduce((sum, file) => sum + file.size, 0) > MaxBytes) throw new Error(words.tooLarge);
  const uploads = await Promise.all(files.map(async file => ({ name: file.name, content: await base64Of(file) })));
  const review = new Review(uploads, calendar);
  await review.read();
  if (review.error) throw new Error(review.error);
  const isClear = review.answer?.calendar && !review.answer.files.some(file => file.needs_review);
  if (isClear) return { calendar: review.answer?.calendar, warnings: review.warnings };
  const isWanted = await confirmLoss(draw => review.prompt(draw));
  return { calendar: isWanted ? review.answer?.calendar : undefined, warnings: [] };
}

/** @param {File} file @returns {Promise<string>} */
const base64Of = file => new Promise((resolve, reject) => {
  const reader = new FileReader();
  reader.onload = () => resolve(String(reader.result).replace(/^data:(.*,)?/s, ''));
  reader.onerror = () => reject(reader.error);
  reader.readAsDataURL(file);
});

/** The reader's messages name the options of the command line, which are controls here. @param {string} message */
const withLabels = message => message.replace('give --off "*"', words.chooseOff)
  .replace(/, or drop the old dates with --replace/, '')
  .replace(/--(from|through|encoding)\b/g, (_, name) => `“${words.options[/** @type {'from'} */ (name)]}”`);

class Review {
  /** @type {Answer | undefined} */
  answer;
  error = '';

  #uploads;
  #calendar;
  #options = { from: '', through: '', encoding: '' };

  /** @type {string[][]} For each file, by the place of a group. */
  #choices = [];

  /** The number of the latest request, and that of the one that `answer` is for. */
  #asked = 0;
  #answered = 0;

  /** @param {{ name: string, content: string }[]} uploads @param {object} calendar */
  constructor(uploads, calendar) {
    this.#uploads = uploads;
    this.#calendar = calendar;
  }

  get warnings() {
    return this.answer?.warnings?.map(withLabels) ?? [];
  }

  async read() {
    const turn = ++this.#asked;
    const files = this.#uploads.map((upload, place) =>
      ({ ...upload, choices: Array.from(this.#choices[place] ?? [], choice => choice ?? '') }));
    const options = Object.fromEntries(Object.entries(this.#options).filter(([, value]) => value));
    const result = await post('readHolidays', { files, calendar: this.#calendar, ...options }).catch(error => error);
    if (turn !== this.#asked) return;
    this.#answered = turn;
    this.error = result instanceof Error ? result.message : '';
    if (!this.error) this.answer = result;
  }

  /** @param {() => void} draw @returns {import('../core/notices.js').Prompt} */
  prompt(draw) {
    const read = () => this.read().then(draw);
    const errors = this.error ? [this.error] : this.answer?.errors.map(withLabels) ?? [];
    return {
      title: words.reviewTitle,
      loss: errors.length > 0 ? words.hasErrors : this.answer?.calendar ? words.checkDays : words.decide,
      fields: [
        errors.length > 0 && h('ul', { key: 'errors', class: 'error', role: 'alert', tabindex: 0 },
          errors.map(error => h('li', {}, error))),
        h('div', { key: 'groups', class: 'day-groups' }, this.answer?.files.map(({ groups }, file) => [
          groups.length > 0 && h('h3', {}, this.#uploads[file].name),
          groups.map((group, place) => this.#drawGroup(group, file, place, read)),
        ])),
        h('div', { key: 'options', class: 'day-options' }, this.#drawOptions(read)),
      ],
      warning: this.warnings.join(' · '),
      action: words.addDays,
      isSafe: true,
      isBlocked: !this.answer?.calendar || this.error !== '' || this.#answered !== this.#asked,
    };
  }

  /** @param {Group} group @param {number} file @param {number} place @param {() => unknown} read */
  #drawGroup({ kinds, text: name, meaning, days, dates }, file, place, read) {
    const choices = this.#choices[file] ??= [];
    const chosen = choices[place] || meaning;

    /** One answer decides a whole kind, except for the days that have their own answer. @param {any} event */
    const onchange = ({ target: { value } }) => {
      this.answer?.files[file].groups.forEach((other, at) => {
        const isOpen = kinds !== '' && other.kinds === kinds && other.meaning === 'undecided' && !choices[at];
        if (at === place || isOpen) choices[at] = value;
      });
      read();
    };
    const shown = dates.map(date => day(date, { weekday: 'short', year: 'numeric', month: 'short', day: 'numeric' }));
    return h('label', { key: `${file} ${place}` },
      h('span', {}, kinds && `[${kinds}] `, name || words.noText,
        h('small', {}, shown.join(' · '), days > dates.length && ` ${text.others(number(days - dates.length))}`)),
      h('select', { value: chosen, onchange, 'aria-invalid': chosen === 'undecided' && 'true' },
        Meanings.map(value =>
          h('option', { value, selected: value === chosen, disabled: value === 'undecided' }, words.meanings[value]))));
  }

  /** @param {() => unknown} read */
  #drawOptions(read) {
    /** Other options give other groups. @param {'from' | 'through' | 'encoding'} name */
    const setter = name => (/** @type {any} */ event) => {
      this.#options[name] = event.target.value;
      this.#choices = [];
      read();
    };
    return [
      /** @type {const} */ (['from', 'through']).map(name => h('label', { class: 'field' }, words.options[name],
        h('input', { type: 'date', max: '9999-12-31', onchange: setter(name) }))),
      h('label', { class: 'field' }, words.options.encoding, h('select', { onchange: setter('encoding') },
        Encodings.map(value => h('option', { value }, value || 'UTF-8')))),
    ];
  }
}
