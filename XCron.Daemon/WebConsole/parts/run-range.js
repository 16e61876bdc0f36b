// The time in which the page Runs searches: the last days, or from one time to another. The address has the two times
// as instants, so a link means the same in every zone.

import { h } from '../core/elements.js';
import { now } from '../core/language.js';
import { fromWallTime, toWallTime } from '../core/zones.js';
import { words } from '../texts/run-table.js';

const Spans = [1, 3, 7, 30];
const DaySeconds = 86400;
const Ends = /** @type {const} */ (['from', 'to']);
const Between = 'between';

/** While somebody types a year, the field has the years 2, 20 and 202. */
const Limits = { min: '1971-01-01T00:00', max: '2999-12-31T23:59' };

/** @param {string} [written] Unix seconds, or ISO 8601 with an offset. @returns {number | undefined} */
function readInstant(written = '') {
  if (/^\d{1,10}(\.\d+)?$/.test(written)) return Math.floor(Number(written));

  // A plus in an address arrives as a space.
  const iso = written.replace(/ (?=\d\d:\d\d$)/, '+');
  const unix = /^[12]\d{3}-.+T.+(Z|[+-]\d\d:\d\d)$/.test(iso) ? Date.parse(iso) / 1000 : NaN;
  return unix >= 0 ? Math.floor(unix) : undefined;
}

/** @param {number} unix */
const writeInstant = unix => new Date(unix * 1000).toISOString().replace('.000', '');

/** @param {number | undefined} unix */
const fieldValueOf = unix => unix === undefined ? '' : toWallTime(unix).replace(/:00$/, '');

export class RunRange {
  #wanted;
  #change;

  /** What the fields have, which need not be a time yet. @type {{ from?: string, to?: string }} */
  #typed = {};

  /** @type {Set<string>} The fields that were left with only a part of a time. */
  #unfinished = new Set();

  /**
   * @param {Record<string, string>} wanted The parameters of the address.
   * @param {(changes: Record<string, string>) => void} change Changes them.
   */
  constructor(wanted, change) {
    this.#wanted = wanted;
    this.#change = change;
  }

  get isBetween() {
    return Ends.some(end => this.#wanted[end]);
  }

  /** In Unix seconds. */
  get since() {
    const days = Number(this.#wanted.days);
    return days > 0 && !this.isBetween ? Math.floor(now() - days * DaySeconds) : readInstant(this.#wanted.from);
  }

  /** The first second after the range. A range to 01:00 has the run of 01:00. */
  get until() {
    const to = readInstant(this.#wanted.to);
    return to === undefined ? undefined : to + 1;
  }

  /** Why nothing can be searched, if so. */
  get mistake() {
    const unreadable = Ends.map(end => this.#wanted[end]).find(one => one && readInstant(one) === undefined);
    if (unreadable) return words.unreadable(unreadable);
    return Number(this.since) >= Number(this.until) ? words.reversed : '';
  }

  /** @param {string} days Empty for all times. */
  chooseDays(days) {
    // This also empties a field that has only a part of a time, and so has no value.
    Ends.forEach(end => Object.assign(document.getElementById(end) ?? {}, { value: '' }));
    this.#typed = {};
    this.#unfinished.clear();
    this.#change({ days, from: '', to: '' });
  }

  draw() {
    const chosen = this.isBetween ? Between : this.#wanted.days ?? '';
    const choices = [
      ['', words.anyTime], ...Spans.map(days => [`${days}`, words.last(days)]),
      ...this.isBetween ? [[Between, words.between]] : [],
    ];
    const onchange = (/** @type {any} */ event) => this.chooseDays(event.target.value);
    return h('div', { class: 'range' },
      h('select', { 'aria-label': words.span, onchange },
        choices.map(([value, shown]) => h('option', { value, selected: value === chosen }, shown))),
      Ends.map(end => this.#drawField(end)),
      this.#unfinished.size > 0 ? h('p', { class: 'warning', role: 'alert' }, words.needsBoth)
        : this.isBetween && h('p', { class: 'quiet' }, words.scope));
  }

  /** @param {'from' | 'to'} end */
  #drawField(end) {
    /** @param {{ target: HTMLInputElement }} event */
    const oninput = ({ target: { value, validity } }) => {
      const isInLimits = value >= Limits.min && value <= Limits.max;
      this.#typed[end] = value;
      if (!validity.badInput) this.#unfinished.delete(end);
      this.#change({ days: '', [end]: isInLimits ? writeInstant(fromWallTime(value)) : '' });
    };

    /** @param {{ target: HTMLInputElement }} event */
    const onblur = ({ target: { value, validity } }) => {
      const isIgnored = (validity.badInput || value !== '') && !this.#wanted[end];
      if (isIgnored) this.#unfinished.add(end);
      else this.#unfinished.delete(end);
    };

    const value = this.#typed[end] ?? fieldValueOf(readInstant(this.#wanted[end]));
    return h('label', {}, h('span', {}, words[end]),
      h('input', { id: end, type: 'datetime-local', ...Limits, value, oninput, onblur }));
  }
}
