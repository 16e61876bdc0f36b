// Runs: one table of all runs. The node has the open ones in its state, and the past ones in its history.

import { Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { now, number, text, textOf } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { keyOf, PastRuns } from '../parts/history.js';
import { RunRange } from '../parts/run-range.js';
import { drawRunTable } from '../parts/run-table.js';
import { drawViews } from '../parts/run-views.js';
import { words as historyWords } from '../texts/history.js';
import { words } from '../texts/run-table.js';

const OpenStatuses = ['running', 'retrying', 'waiting', 'outstanding', 'due'];
const PastStatuses = ['ok', 'failed', 'skipped', 'cancelled', 'dismissed', 'deleted'];
const PageSize = 50;
const MaxInOneCall = 1000;

/** Among all runs, thousands of open ones must not hide the past ones. */
const OpenAmongAll = 20;
const DueInSearch = 5;

/** Milliseconds without a key, after which the search begins. */
const TypingPause = 250;

await loadStyles(new URL('runs.css', import.meta.url));

/** One search. A run is in a range if it was due before the range ended, and had not ended when the range began. */
class Search {
  #recent = new Question('listRuns', 800);
  #due = new Question('listRuns', 5000);
  #past = new PastRuns(800);
  #size = PageSize;
  #wanted;
  #range;

  /** @param {Record<string, string>} wanted @param {RunRange} range */
  constructor(wanted, range) {
    this.#wanted = wanted;
    this.#range = range;
  }

  get #isOnlyOpen() {
    return OpenStatuses.includes(this.#wanted.status);
  }

  get error() {
    return this.#range.mistake || this.#recent.error || this.#past.error;
  }

  get hasEnded() {
    return Boolean(this.#isOnlyOpen ? this.#recent.data : this.#past.data && !this.#past.data.next_cursor);
  }

  /** A node without a history still knows the latest runs. */
  get rows() {
    const since = this.#range.since ?? 0;
    const known = this.#recent.data?.runs.filter(run => !run.end_time || Number(run.end_time) >= since) ?? [];
    const past = this.#past.data;
    const hasNoHistory = past?.runs.length === 0 && past.warnings;
    if (this.#isOnlyOpen) return this.#recent.data?.runs ?? [];
    if (hasNoHistory) return known;
    const open = known.filter(run => !run.end_time).slice(0, OpenAmongAll);
    return [...this.#due.data?.runs ?? [], ...open, ...past?.runs ?? []];
  }

  /** The statuses that may have more runs than the table shows among all runs. */
  get cutStatuses() {
    if (this.#isOnlyOpen) return [];
    const open = this.#recent.data?.runs.filter(run => !run.end_time) ?? [];
    const hasMoreOpen = open.length > OpenAmongAll;
    return [...hasMoreOpen ? ['running', 'retrying', 'waiting'] : [], ...this.#due.data?.next_cursor ? ['due'] : []];
  }

  /** @param {'ask' | 'refresh'} how */
  async load(how) {
    if (this.#range.mistake) return;
    const { status, type } = this.#wanted;
    const { since, until } = this.#range;
    const filter = { q: this.#wanted.q?.trim(), type, status, until };
    const findsDue = filter.q && !status && type !== '1';
    const isAboutFuture = status === 'due' || Number(since) > now();
    const limit = this.#size;
    await Promise.all([
      status !== 'deleted' && this.#recent[how]({ ...filter, since: isAboutFuture ? since : undefined, limit }),
      findsDue && this.#due[how]({ ...filter, since, status: 'due', type: 2, limit: DueInSearch }),
      !this.#isOnlyOpen && this.#past[how]({ ...filter, ended_since: since }),
    ]);
  }

  async show() {
    await this.load('ask');
    release('all-runs');
    redraw();
  }

  drawEnd() {
    if (!this.#isOnlyOpen) return this.#past.drawEnd(() => release('all-runs'));
    const onclick = () => {
      this.#size = Math.min(4 * this.#size, MaxInOneCall);
      this.show();
    };
    if (!this.#recent.data?.next_cursor) return null;
    if (this.#size < MaxInOneCall) return h('button', { class: 'more', onclick }, text.more);
    return h('p', { class: 'more quiet' }, words.onlyFirst(number(MaxInOneCall)));
  }
}

/** @returns {import('../core/router.js').Page} */
export function open() {
  const wanted = Object.fromEntries(new URLSearchParams(location.search));
  const range = new RunRange(wanted, change);
  let search = new Search(wanted, range);
  let timer = 0;
  release('all-runs');

  /** @param {Record<string, string>} changes */
  function change(changes) {
    Object.assign(wanted, changes);
    search = new Search(wanted, range);
    const query = new URLSearchParams(Object.entries(wanted).filter(([, value]) => value));
    history.replaceState(null, '', `?${query}`.replaceAll('%3A', ':'));
    const isTyped = Boolean(changes.q || changes.from || changes.to);
    clearTimeout(timer);
    timer = window.setTimeout(() => search.show(), isTyped ? TypingPause : 0);
  }

  return {
    title: () => text.runs.title,
    refresh: () => search.load('refresh'),
    draw() {
      const rows = holdStill('all-runs', search.rows, keyOf);
      return [
        h('header', { class: 'title' }, h('h1', {}, text.runs.title), drawViews('/runs')),
        h('search', { class: 'toolbar' }, drawFilters(wanted, change), range.draw()),
        search.error && h('p', { class: 'error', role: 'alert' }, search.error),
        drawCut(search.cutStatuses, change),
        rows.length > 0 ? drawRunTable(rows, range.since) : search.hasEnded && !search.error && drawNone(wanted, range),
        search.drawEnd(),
      ];
    },
  };
}

/** @param {Record<string, string>} wanted @param {(changes: Record<string, string>) => void} change */
function drawFilters(wanted, change) {
  const names = { ...text.state, ...text.outcome, ...historyWords.statuses, outstanding: words.outstanding };

  /** @param {string} name @returns {(event: any) => void} */
  const want = name => event => change({ [name]: event.target.value });

  /** @param {string} name @param {string} label @param {string[][]} choices Each has its value and its text. */
  const drawChoice = (name, label, choices) => h('select',
    { 'aria-label': label, value: wanted[name] ?? '', onchange: want(name) },
    choices.map(([value, shown]) => h('option', { value, selected: value === (wanted[name] ?? '') }, shown)));

  return [
    h('input', {
      id: 'search', type: 'search', placeholder: words.search, 'aria-label': words.search, autocomplete: 'off',
      value: wanted.q ?? '', oninput: want('q'),
    }),
    drawChoice('status', words.columns.state,
      [['', words.anyStatus], ...[...OpenStatuses, ...PastStatuses].map(one => [one, textOf(names, one)])]),
    drawChoice('type', text.tasks.type, Object.entries(text.tasks.types).sort()),
  ];
}

/** @param {string[]} statuses @param {(changes: Record<string, string>) => void} change */
const drawCut = (statuses, change) => statuses.length > 0 && h('p', { key: 'cut', id: 'cut', class: 'quiet' },
  words.cut, statuses.map(status => [' ', h('button', { onclick: () => change({ status }) },
    textOf({ ...text.state, ...text.outcome }, status))]));

/** @param {Record<string, string>} wanted @param {RunRange} range */
function drawNone(wanted, range) {
  const hasRange = range.isBetween || Boolean(wanted.days);
  const hasFilter = Boolean(wanted.q || wanted.status || wanted.type);
  if (!hasRange) return h('p', { class: 'nothing' }, hasFilter ? words.noneFits : words.noneYet);
  return h('p', { class: 'nothing no-runs' },
    words.noneInRange, h('button', { onclick: () => range.chooseDays('') }, words.allTimes));
}
