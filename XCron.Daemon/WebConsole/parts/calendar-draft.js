// A calendar while it is edited. Dates are written as "2026-10-01".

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
   * Takes over the days that the node has merged from files.
   * @param {NonNullable<Answers['readHolidays']['calendar']>} loaded @returns {string[]} The dates that this changes.
   */
  take(loaded) {
    const before = this.request;

    /** @param {string} date @param {{ off: string[], on: string[] }} calendar */
    const listOf = (date, { off, on }) => off.includes(date) ? 'off' : on.includes(date) ? 'on' : '';
    const dates = [...new Set([...before.off, ...before.on, ...loaded.off, ...loaded.on])]
      .filter(date => listOf(date, loaded) !== listOf(date, before)).sort();
    for (const date of dates) {
      if (listOf(date, loaded) === listOf(date, this.stored)) this.#days.delete(date);
      else this.#days.set(date, listOf(date, loaded));
    }
    if (loaded.through !== before.through) this.settings.through = loaded.through;
    return dates;
  }
}
