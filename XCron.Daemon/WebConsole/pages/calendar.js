// Upcoming: what runs tonight, or in the next week. Each periodic task and each family is one row on a time axis.

import { Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { clock, date, dateAndClock, now, number, text, time } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { startOfDay, toWallTime } from '../core/zones.js';
import { tasksOf } from '../parts/families.js';
import { linkTo } from '../parts/runs.js';
import { termsOf } from '../parts/search-terms.js';
import { words } from '../texts/upcoming.js';

const Hour = 3600;
const Day = 24 * Hour;
const Days = 7;
const PageSize = 100;
const MaxRows = 500;
const TimesNamed = 2;
const Height = 30;

await loadStyles(new URL('calendar.css', import.meta.url));

/** @typedef {{ from: number, to: number, step: number }} Span */

/** By the reader's clock, on which a day can have 23 or 25 hours. @param {number} days From today. */
const midnight = days => startOfDay(now(), days);

/** In some zones an hour begins at half past by UTC. @param {number} unix */
function startOfHour(unix) {
  const [, minutes, seconds] = toWallTime(unix).split(':').map(Number);
  return Math.floor(unix) - 60 * minutes - seconds;
}

/** @param {string} choice Empty for the next 24 hours, "week", or a number of days from today. @returns {Span} */
function spanOf(choice) {
  const from = startOfHour(now());
  if (choice === 'week') return { from, to: from + Days * Day, step: Hour };
  return choice ? { from: midnight(+choice), to: midnight(+choice + 1), step: Hour / 4 }
    : { from, to: from + Day + Hour, step: Hour / 4 };
}

/** @returns {import('../core/router.js').Page} */
export function open() {
  const list = new Question('listUpcoming', 5000);
  const given = new URLSearchParams(location.search);
  const wanted = { span: given.get('span')?.match(/^(week|[1-7])$/)?.[0] ?? '', q: given.get('q') ?? '' };
  let limit = PageSize;
  const filter = () => {
    const { q, tags } = termsOf(wanted.q);
    return { ...spanOf(wanted.span), q, tag: tags, limit, merge: 'true' };
  };
  const ask = () => list.ask(filter(), () => release('upcoming'));
  release('upcoming');

  /** @param {'span' | 'q'} name @returns {(event: any) => void} */
  const want = name => event => {
    wanted[name] = event.target.value;
    history.replaceState(null, '', `?${new URLSearchParams(wanted)}`);
    ask();
  };

  const showMore = () => {
    limit = MaxRows;
    ask();
  };

  return {
    title: () => text.calendar.title,
    refresh: () => list.refresh(filter()),
    draw() {
      const { tasks = [], families = [], more } = list.data ?? {};
      const rows = holdStill('upcoming', [...tasks, ...families], keyOf);
      const days = Array.from({ length: Days }, (_, day) => [String(day + 1), date(midnight(day + 1))]);
      return [
        h('header', { class: 'title' },
          h('h1', {}, text.calendar.title),
          h('search', { class: 'toolbar' },
            h('input', {
              type: 'search', placeholder: words.search, 'aria-label': words.search, value: wanted.q,
              oninput: want('q'),
            }),
            h('select', { 'aria-label': words.span, onchange: want('span') },
              [['', words.day], ['week', words.week], ...days]
                .map(([value, label]) => h('option', { value, selected: value === wanted.span }, label))))),
        list.error && h('p', { class: 'error', role: 'alert' }, list.error),
        rows.length > 0 ? drawTable(rows, spanOf(wanted.span))
          : list.isCurrent && h('p', { class: 'nothing' }, words.empty),
        more && (limit < MaxRows ? h('button', { class: 'more', onclick: showMore }, text.more)
          : h('p', { class: 'quiet more' }, words.cut)),
      ];
    },
  };
}

/** @param {UpcomingRow} row */
const keyOf = row => row.family ? `${row.family} ${row.paused} ${row.queue_paused}` : row.task_id;

/** @param {UpcomingRow[]} rows @param {Span} span */
function drawTable(rows, span) {
  const ticks = ticksOf(span);
  const groups = Object.groupBy(rows, row => row.family ? 'once' : row.frequent ? 'frequent' : 'rare');
  return h('div', { id: 'upcoming' },
    h('div', { class: 'scale', 'aria-hidden': 'true' },
      h('svg', { height: 24 }, ticks.map((unix, place) => drawLabel(unix, place, span)))),
    /** @type {const} */ (['rare', 'once', 'frequent']).map(kind => groups[kind] && h('section', { key: kind },
      h('h2', {}, words[kind]),
      h('ul', {}, groups[kind].map(row => drawRow(row, span, ticks))))));
}

/** Each midnight of a week, or every third hour of a day. @param {Span} span */
function ticksOf({ from, to, step }) {
  const isWeek = to - from > 2 * Day;
  const times = isWeek ? Array.from({ length: Days }, (_, day) => startOfDay(from, day + 1))
    : Array.from({ length: (to - from) / step }, (_, place) => from + place * step).filter(isThirdHour);
  return times.filter(unix => unix > from && unix < to);
}

/** @param {number} unix */
function isThirdHour(unix) {
  const [hour, minute] = toWallTime(unix).slice(11).split(':').map(Number);
  return hour % 3 === 0 && minute === 0;
}

/**
 * A phone has room for every second label, and for none at the edges.
 * @param {number} unix @param {number} place @param {Span} span
 */
function drawLabel(unix, place, span) {
  const isAtEdge = Math.min(unix - span.from, span.to - unix) < (span.to - span.from) / 25;
  return h('text', { x: placeOf(unix, span), y: 16, class: (place % 2 > 0 || isAtEdge) && 'wide-only' },
    (unix === startOfDay(unix) ? date : clock)(unix));
}

/** @param {number} unix @param {Span} span */
const placeOf = (unix, { from, to }) => `${(100 * (unix - from) / (to - from)).toFixed(2)}%`;

/** @param {UpcomingRow} row @param {Span} span @param {number[]} ticks */
function drawRow(row, span, ticks) {
  const { family = '', steps, predecessor, paused, paused_until: until, waits_for: blocker, queue_paused } = row;
  const runs = steps.reduce((sum, step) => sum + step.runs, 0);
  return h('li', { key: keyOf(row), class: predecessor && 'follower' },
    row.task_id ? linkTo({ ...row, url: family })
      : h('a', { class: 'name', href: `${tasksOf(row)}&order=next_run${paused ? '&state=paused' : ''}` }, family),
    h('span', { class: isHeldAt(row, 0) ? 'status late' : 'when', title: blocker?.message ?? scheduleOf(row) },
      paused ? [text.state.paused, until && [words.until, time(until)]]
        : blocker ? [words.blocked, time(blocker.scheduled_time)]
        : queue_paused ? words.queuePaused
        : predecessor ? words.afterwards
        : row.frequent ? [wordsOf(row), ' ', h('small', {}, row.timezone)]
        : runs === steps.length && runs <= TimesNamed ? steps.map((step, place) => [place > 0 && ', ', time(step.time)])
        : [time(steps[0].time), ' ', h('small', {}, words.runs(number(runs)))]),
    h('svg', { height: Height, role: 'img', 'aria-label': words.runs(number(runs)) },
      ticks.map(unix => h('line', { x1: placeOf(unix, span), x2: placeOf(unix, span), y2: Height })),
      row.frequent ? drawBands(row, span) : drawMarks(row, span)));
}

/** @param {UpcomingRow} row */
const wordsOf = ({ description }) => description?.replace(/[.。]$/, '');

/** @param {UpcomingRow} row */
const scheduleOf = row => row.timezone ? `${wordsOf(row)} (${row.timezone})` : row.description;

/** Whether a run of this time is sent only if something changes. @param {UpcomingRow} row @param {number} unix */
const isHeldAt = ({ paused, paused_until: until, waits_for, queue_paused }, unix) =>
  Boolean(waits_for || queue_paused || paused && !(Number(until) <= unix));

/** @param {number} unix @param {number} runs */
const drawHint = (unix, runs) => h('title', {}, dateAndClock(unix), ' · ', words.runs(number(runs)));

/** A task has dots. A family has bars, which show its peaks. @param {UpcomingRow} row @param {Span} span */
function drawMarks(row, span) {
  const most = Math.max(...row.steps.map(step => step.runs));
  return row.steps.map(({ time: unix, runs }) => {
    const [x, height] = [placeOf(+unix, span), Math.max(3, (Height - 8) * runs / most)];
    return row.task_id
      ? h('circle', { cx: x, cy: Height / 2, r: 5, class: isHeldAt(row, +unix) && 'paused' }, drawHint(+unix, runs))
      : h('rect', { x, y: Height - 4 - height, width: 5, height, rx: 1, class: isHeldAt(row, +unix) && 'paused' },
        drawHint(+unix, runs));
  });
}

/** Steps that follow each other are one band. @param {UpcomingRow} row @param {Span} span */
function drawBands(row, span) {
  /** @type {{ from: number, to: number, runs: number }[]} */
  const bands = [];
  for (const { time: unix, runs } of row.steps) {
    const [last, to] = [bands.at(-1), +unix - (+unix - span.from) % span.step + span.step];
    if (last && to - last.to < 1.5 * span.step) Object.assign(last, { to, runs: last.runs + runs });
    else bands.push({ from: +unix, to, runs });
  }
  return bands.map(({ from, to, runs }) => h('rect', {
    class: isHeldAt(row, from) ? 'paused' : 'band', x: placeOf(from, span), y: Height / 2 - 4, height: 8, rx: 2,
    width: placeOf(span.from + Math.max(to - from, span.step / 2), span),
  }, drawHint(from, runs)));
}
