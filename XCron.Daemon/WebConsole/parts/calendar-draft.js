// A calendar while it is edited. Dates are written as "2026-10-01".

import { readDays } from './calendar-files.js';

export const Weekdays = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'];

/** @param {string} date @returns {number} 0 for a Monday. */
export const weekdayOf = date => (new Date(date).getUTCDay() + 6) % 7;

/** @param {string} date @param {number} days */
export const addDays = (date, days) => new Date(Date.parse(date) + days * 86_400_000).toISOString().slice(0, 10);

/** Keeps only the changes. So what somebody else saves meanwhile is shown, and is not overwritten. */
export class Draft {
  /** @type {Map<string, 'off' | 'on' | ''>} The list that each changed date is in now, or none. */
  #days = new Map();

  /** @type {Partial<Pick<Calendar, 'name' | 'weekdays' | 'through'>>} */
  settings = {};

  /** @type {Calendar} */
  stored = { name: '', weekdays: Weekdays.slice(0, 5), off: [], on: [], through: null, tasks: 0, used_by: [] };

  /** The calendar with the changes, as setCalendar takes it. */
  get request() {
    const { name, weekdays, through, off, on } = { ...this.stored, ...this.settings };
    const lists = { off, on };
    const listed = (/** @type {'off' | 'on'} */ list) => [
      ...lists[list].filter(date => !this.#days.has(date)),
      ...this.changed.filter(date => this.#days.get(date) === list),
    ].sort();
    return { name, weekdays, off: listed('off'), on: listed('on'), through };
  }

  /** The dates that were changed. */
  get changed() {
    return [...this.#days.keys()].sort();
  }

  get hasChanges() {
    const { stored, settings } = this;
    return this.#days.size > 0 || JSON.stringify({ ...stored, ...settings }) !== JSON.stringify(stored);
  }

  /** @param {string} date @param {Pick<Calendar, 'weekdays' | 'off' | 'on'>} [calendar] */
  isWorking(date, { weekdays, off, on } = this.request) {
    return on.includes(date) || weekdays.includes(Weekdays[weekdayOf(date)]) && !off.includes(date);
  }

  /** Makes a working day a day off, or the other way round. @param {string} date */
  toggle(date) {
    const calendar = { ...this.stored, ...this.settings };
    const works = !this.isWorking(date);
    const isUsual = works === this.isWorking(date, { ...calendar, off: [], on: [] });
    if (works === this.isWorking(date, calendar)) this.#days.delete(date);
    else this.#days.set(date, isUsual ? '' : works ? 'on' : 'off');
  }

  /**
   * Adds the days of files. A later year's file can change the December before it, so it comes later. Lists come last.
   * @param {File[]} files @returns What they have. @throws {Error} Nothing is changed then.
   */
  async load(files) {
    const read = await Promise.all(files.map(readDays));
    const before = this.request;
    read.sort((one, other) => (one.through ?? 'list').localeCompare(other.through ?? 'list'));
    for (const { days, through } of read) {
      for (const [date, list] of days) {
        if (this.stored[list].includes(date)) this.#days.delete(date);
        else this.#days.set(date, list);
      }
      if (days.length > 0 && through && through > (this.request.through ?? '')) this.settings.through = through;
    }
    const loaded = read.flatMap(({ days }) => days.map(([date]) => date));
    this.#extend(before.through ? loaded : [...loaded, ...before.off, ...before.on]);
    return read;
  }

  /** Moves the end so that dates count, by the rules of CalendarEnd.cs. @param {string[]} dates */
  #extend(dates) {
    const end = this.request.through ?? '';
    const later = dates.filter(date => date > end).sort();
    const last = later.at(-1);
    if (!last) return;

    // Single days of a later year must not put off the alert. The page says that they do not count yet.
    const months = new Set(later.map(date => date.slice(5, 7)));
    if (parseInt(last) > parseInt(end) && later[0] > addDays(end, 31) && months.size < 3) return;
    this.settings.through = last.slice(5) >= '10' ? `${last.slice(0, 4)}-12-31` : last;
  }
}
