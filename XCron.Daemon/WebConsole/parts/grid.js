// A chain and the tasks that it needs, as a grid of steps by days.

import { ApiError, get, Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { clock, clockWithSeconds, dateAndClock, day, now, text } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { toWallTime, zone } from '../core/zones.js';
import { words as ofChain } from '../texts/chain.js';
import { words } from '../texts/grid.js';
import { covers } from './run-list.js';
import { isBehind, linkTo, nameOf, statusOf } from './runs.js';
import { blocksAt, lineTo, stepsAround } from './steps.js';

/** Each row costs up to five calls with every refresh. */
const MaxRows = 20;
const MaxColumns = 35;
const ColumnsBeforeRoot = 3;
const RunsRead = 100;
const DaySeconds = 86_400;
const BadExpression = 1010;

/** Each state has a sign, so that it does not depend on colour. */
const Signs = {
  ok: '✓', failed: '✕', retrying: '↻', running: '▸', waiting: '…', dismissed: '–', skipped: '»', cancelled: '⊘',
  forgotten: '?', gap: '∅', blocks: '!',
};

const Names = { ...text.state, ...text.outcome, forgotten: ofChain.forgotten, blocks: ofChain.blocks, gap: words.gap };

/** @typedef {keyof typeof Signs} State */
/** @typedef {{ date: string, unix: string, times: Map<string, string> }} Column `times` is by the head of a chain. */
/** @typedef {import('../pages/task.js').View} View */

await loadStyles(new URL('grid.css', import.meta.url));

/** @type {Grid | undefined} A cell opens a new page, on which its run can be below the screen. */
let clickedIn;

function scrollToRun() {
  const run = clickedIn && document.querySelector('.chosen');
  run?.scrollIntoView({ block: 'nearest' });
  if (run) clickedIn = undefined;
}

/** @extends {Question<'grid'>} */
export class Grid extends Question {
  constructor() {
    super('grid', 800);
    release('grid');
  }

  /** @override @param {Record<string, any>} parameters */
  async *answers({ id }) {
    let { steps, isCut } = await stepsAround(id, MaxRows);
    const found = steps.map(task => ({ task, head: steps[0] }));
    const unknown = [];

    // The loop also visits what it adds, so it finds the needs of needs.
    const names = new Set(steps.flatMap(task => task.needs ?? []));
    for (const name of names) {
      if (found.some(({ task }) => task.name === name)) continue;
      isCut ||= found.length + unknown.length >= MaxRows;
      if (isCut) break;
      try {
        steps = await lineTo(await get('queryTask', { name }), MaxRows - found.length);
      } catch (failure) {
        if (!(failure instanceof ApiError)) throw failure;
        unknown.push(name);
        continue;
      }
      isCut = Boolean(steps[0].predecessor);
      const added = steps.filter(step => !found.some(({ task }) => task.task_id === step.task_id));
      const place = found.findLastIndex(({ head }) => head.task_id === steps[0].task_id) + 1;
      found.splice(place, 0, ...added.map(task => ({ task, head: steps[0] })));
      added.flatMap(task => task.needs ?? []).forEach(needed => names.add(needed));
    }
    yield { rows: await Promise.all(found.map(rowOf)), unknown, isCut };
  }

  /** @param {Task} task Whose page it is. @param {View} view */
  draw(task, view) {
    const own = this.data?.rows.find(row => row.task.task_id === task.task_id);
    if (!this.data || !own) return this.error && h('p', { class: 'error' }, this.error);
    if (clickedIn && clickedIn !== this) setTimeout(scrollToRun);
    const { rows, unknown, isCut } = this.data;
    const all = columnsOf(rows);
    const columns = holdStill('grid', windowOf(all, task), column => column.unix);
    const missing = unknown.length > 0 && words.unknown(unknown.join(', '));
    if (columns.length === 0) return missing && h('p', { key: 'grid', id: 'grid', class: 'warning' }, missing);

    /** @type {Set<State>} */
    const used = new Set();

    /** @param {GridRow} row @param {string} [unix] */
    const drawCell = (row, unix) => {
      const state = unix && stateAt(row, unix, rows);
      if (!state) return null;
      used.add(state);
      const label = `${nameOf(row.task)}, ${dateAndClock(Number(unix))}: ${Names[state]}`;
      return h('a', {
        class: `cell ${state}`, href: `/tasks/${row.task.task_id}?at=${unix}`, title: label, 'aria-label': label,
        'aria-current': row === own && Number(view.chosen) === Number(unix) && 'time',
        onclick: () => { clickedIn = this; },
      }, Signs[state]);
    };

    return h('section', { key: 'grid', id: 'grid' },
      h('h2', {}, words.title),
      this.error && h('p', { class: 'error' }, this.error),
      h('div', { class: 'scrolled' }, h('table', {},
        h('thead', {}, h('tr', {}, h('th', {}, words.step), drawHeadings(columns))),
        h('tbody', {}, rows.map(row => h('tr', { key: row.task.task_id, class: row === own && 'own' },
          h('th', { scope: 'row' },
            linkTo(row.task), row.head.task_id !== own.head.task_id && h('small', {}, words.needed)),
          columns.map(({ unix, times }) => h('td', { key: unix }, drawCell(row, times.get(row.head.task_id))))))))),
      h('ul', {}, [...used].sort().map(state =>
        h('li', {}, h('span', { class: `cell ${state}`, 'aria-hidden': 'true' }, Signs[state]), Names[state]))),
      [all.length > MaxColumns && words.maxColumns(MaxColumns), isCut && words.maxRows(MaxRows), missing]
        .map(line => line && h('small', {}, line)));
  }
}

/** @param {{ task: Task, head: Task }} step @returns {Promise<GridRow>} */
async function rowOf({ task, head }) {
  /** @param {object} filter @returns {Promise<Answers['listRuns']>} */
  const list = filter => get('listRuns', { task_id: task.task_id, limit: RunsRead, ...filter });

  // Only the list of due times has those that were dismissed while they wait.
  const [history, unsettled, due] = await Promise.all([
    list({}),
    task.watched ? list({ status: 'unsettled' }) : undefined,
    task.in_order && !task.predecessor ? list({ status: 'due', until: Math.floor(now()) }) : undefined,
  ]);
  const { skipped = [], sent = [] } = Object.groupBy(history.runs, run => run.run_id ? 'sent' : 'skipped');
  const runs = [...sent, ...unsettled?.runs ?? [], ...skipped, ...due?.runs ?? []];
  const isComplete = history.complete !== false && !history.next_cursor;
  return { task, head, runs, isComplete, gaps: task === head ? await gapsOf(task, history.runs, runs) : [] };
}

/**
 * The times that the present schedule has on past days without any run. An edit can leave such a day.
 * @param {Task} task The first of its chain. @param {Run[]} history @param {Run[]} runs All that are known.
 */
async function gapsOf(task, history, runs) {
  const { format, timezone, calendar, day_off, working_days, start_at, state, next_run_time } = task;
  const times = history.map(run => Number(run.scheduled_time));
  if (times.length === 0 || /^@(every|delay|manual|after)/i.test(format)) return [];
  const after = Math.max(Math.min(...times), now() - RunsRead * DaySeconds, Number(start_at ?? 0));
  const schedule = { format, timezone, calendar, day_off, working_days: working_days?.join() };
  /** @type {Pick<Answers['previewSchedule'], 'times'>} */
  const preview = await get('previewSchedule', { ...schedule, after: Math.floor(after), count: RunsRead })
    .catch(failure => {
      // A stored task can keep an expression that is refused for new tasks, and by the preview.
      if (failure.code !== BadExpression) throw failure;
      return { times: [] };
    });
  const dateOf = datesIn(timezone);
  const days = new Set(runs.map(run => dateOf(run.scheduled_time)));
  const last = Math.max(...times);
  const isAhead = state === 'scheduled' && Number(next_run_time) > now();

  // With another weekday or day of the month, the earlier runs were on other days.
  const isDaily = preview.times.length > 1 && +preview.times[preview.times.length - 1] - +preview.times[0]
    < 2 * DaySeconds * preview.times.length;
  const isPast = (unix = '') => +unix < last || isAhead && +unix < now() && dateOf(unix) < dateOf(`${next_run_time}`);
  return !isDaily ? [] : preview.times.filter(unix =>
    isPast(unix) && !days.has(dateOf(unix)) && !runs.some(run => covers(run, unix)) && days.add(dateOf(unix)));
}

/** @param {string} [timeZone] @returns {(unix: string) => string} "2026-12-17" */
const datesIn = timeZone => unix => toWallTime(Number(unix), timeZone).slice(0, 10);

/** Chains share the column of a day. A second time of one chain begins another. @param {GridRow[]} rows */
function columnsOf(rows) {
  const dateOf = datesIn(zone());
  const times = rows.flatMap(({ head, runs, gaps }) => runs
    .flatMap(run => [run.scheduled_time, run.missed_until ?? []].flat()).concat(gaps)
    .map(unix => ({ unix, chain: head.task_id })));

  /** @type {Column[]} */
  const columns = [];
  const seen = new Set();
  for (const { unix, chain } of times.sort((one, other) => +one.unix - +other.unix)) {
    if (seen.has(`${chain} ${unix}`)) continue;
    seen.add(`${chain} ${unix}`);
    const [date, last] = [dateOf(unix), columns.at(-1)];
    if (last?.date === date && !last.times.has(chain)) last.times.set(chain, unix);
    else columns.push({ date, unix, times: new Map([[chain, unix]]) });
  }
  return columns;
}

/** The latest columns, but always the time that holds back the others. @param {Column[]} all @param {Task} task */
function windowOf(all, task) {
  const root = isBehind(task) ? Number(task.next_repair?.scheduled_time) : Infinity;
  const beforeRoot = all.findLastIndex(column => Number(column.unix) <= root) - ColumnsBeforeRoot;
  const first = Math.max(0, Math.min(beforeRoot, all.length - MaxColumns));
  return all.slice(first, first + MaxColumns);
}

/** @param {Column[]} columns */
const drawHeadings = columns => columns.map(({ date, unix }, place) => {
  const [before, after] = [columns[place - 1]?.date, columns[place + 1]?.date];
  return h('th', { key: unix, scope: 'col', title: day(date) },
    (!after || before?.slice(0, 7) !== date.slice(0, 7)) && h('small', {}, day(date, { month: 'short' })),
    Number(date.slice(8)),
    [before, after].includes(date) && h('small', {}, (+unix % 60 > 0 ? clockWithSeconds : clock)(+unix)));
});

/** @param {GridRow} row @param {string} unix @param {GridRow[]} rows @returns {State | undefined} */
function stateAt({ task, runs, isComplete, gaps }, unix, rows) {
  if (gaps.includes(unix)) return 'gap';
  const run = runs.find(one => covers(one, unix));
  if (run) {
    const status = /** @type {State | 'due'} */ (statusOf(run));

    // These two look harmless, but nothing goes on until a person acts.
    if (['skipped', 'cancelled'].includes(status) && blocksAt(task, unix)) return 'blocks';
    return status === 'due' ? 'waiting' : status;
  }

  // A watched follower gets each time that its predecessor has yet to do.
  const earlier = task.watched && rows.find(row => row.task.task_id === task.predecessor);
  if (earlier && (earlier.runs.some(one => covers(one, unix) && one.repair !== 'none')
    || stateAt(earlier, unix, rows) === 'waiting')) return 'waiting';
  return isComplete || runs.some(one => one.status === 'ok' && +one.scheduled_time < +unix) ? undefined : 'forgotten';
}
