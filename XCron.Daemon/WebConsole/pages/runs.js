// Runs: one list of all runs. The node has the open ones in its state, and the past ones in its history.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { text, textOf } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { drawRow, keyOf, PastRuns } from '../parts/history.js';
import { drawViews } from '../parts/run-views.js';
import { words } from '../texts/history.js';

const OpenStatuses = ['running', 'retrying', 'waiting', 'outstanding', 'due'];
const PastStatuses = ['ok', 'failed', 'skipped', 'cancelled', 'dismissed', 'deleted'];
const Spans = [1, 3, 7, 30];
const PageSize = 50;
const MaxInOneCall = 1000;

/** Among all runs, thousands of open ones must not hide the past ones. */
const OpenAmongAll = 20;
const DueInSearch = 5;

/** Milliseconds without a key, after which the search begins. */
const TypingPause = 250;

/** @returns {import('../core/router.js').Page} */
export function open() {
  const wanted = Object.fromEntries(new URLSearchParams(location.search));
  const recent = new Question('listRuns', 800);
  const due = new Question('listRuns', 5000);
  let past = new PastRuns(800);
  let size = PageSize;
  let timer = 0;
  release('all-runs');

  const isOnlyOpen = () => OpenStatuses.includes(wanted.status);
  const findsDue = () => Boolean(wanted.q?.trim() && !wanted.status);

  /** @param {'ask' | 'refresh'} how */
  const load = how => {
    const { status, type, days } = wanted;
    const filter = { q: wanted.q?.trim(), type, status, since: days && !isOnlyOpen() ? `-${days}d` : undefined };
    return Promise.all([
      status !== 'deleted' && recent[how]({ ...filter, limit: size }),
      findsDue() && due[how]({ ...filter, status: 'due', type: 2, limit: DueInSearch }),
      !isOnlyOpen() && past[how](filter),
    ]);
  };

  const search = async () => {
    await load('ask');
    release('all-runs');
    redraw();
  };

  /** @param {string} name @returns {(event: any) => void} */
  const want = name => event => {
    wanted[name] = event.target.value;
    [past, size, recent.data, due.data] = [new PastRuns(800), PageSize, null, null];
    history.replaceState(null, '', `?${new URLSearchParams(Object.entries(wanted).filter(([, value]) => value))}`);
    clearTimeout(timer);
    timer = window.setTimeout(search, name === 'q' ? TypingPause : 0);
  };

  /** @param {string} name @param {string} label @param {string[][]} choices Each has its value and its text. */
  const drawChoice = (name, label, choices) => h('select', { 'aria-label': label, onchange: want(name) },
    choices.map(([value, shown]) => h('option', { value, selected: value === (wanted[name] ?? '') }, shown)));

  const showMore = () => {
    size = Math.min(4 * size, MaxInOneCall);
    search();
  };

  /** A node without a history still knows the latest runs. */
  const rowsOf = () => {
    const known = recent.data?.runs ?? [];
    const hasNoHistory = past.data?.runs.length === 0 && past.data.warnings;
    return isOnlyOpen() || hasNoHistory ? known : [
      ...findsDue() && wanted.type !== '1' && due.data?.runs || [],
      ...known.filter(run => !run.end_time).slice(0, OpenAmongAll),
      ...past.data?.runs ?? [],
    ];
  };

  return {
    title: () => text.runs.title,
    refresh: () => load('refresh'),
    draw() {
      const rows = holdStill('all-runs', rowsOf(), keyOf);
      const error = recent.error || past.error;
      const isAnswered = isOnlyOpen() ? recent.data : past.data && !past.data.next_cursor;
      const names = { ...text.state, ...text.outcome, ...words.statuses };
      return [
        h('header', { class: 'title' }, h('h1', {}, text.runs.title), drawViews('/runs')),
        h('search', { class: 'toolbar' },
          h('input', {
            id: 'search', type: 'search', placeholder: words.search, 'aria-label': words.search, autocomplete: 'off',
            value: wanted.q ?? '', oninput: want('q'),
          }),
          drawChoice('status', words.status,
            [['', words.anyStatus], ...[...OpenStatuses, ...PastStatuses].map(one => [one, textOf(names, one)])]),
          drawChoice('type', text.tasks.type, Object.entries(text.tasks.types).sort()),
          drawChoice('days', words.span, [['', words.anyTime], ...Spans.map(days => [`${days}`, words.last(days)])])),
        error && h('p', { class: 'error', role: 'alert' }, error),
        rows.length === 0 && isAnswered && h('p', { class: 'nothing' }, words.noneFits),
        h('ol', { id: 'all-runs', class: 'runs' }, rows.map(run => drawRow(run, true))),
        !isOnlyOpen() ? past.drawEnd(() => release('all-runs'))
          : recent.data?.next_cursor && size < MaxInOneCall
            && h('button', { class: 'more', onclick: showMore }, text.more),
      ];
    },
  };
}
