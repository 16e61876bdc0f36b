// The time axis: what ran is left of now, what is due is right. Columns stand on whole pixels, so they stay sharp.

import { h } from '../core/elements.js';
import { clock, clockWithSeconds, date, dateAndClock, duration, now, number, text } from '../core/language.js';
import { toWallTime } from '../core/zones.js';

/** Seconds: of a column, and on each side of now. */
const Minutes = { step: 10, side: 900 };
const Day = { step: 900, side: 24 * 3600 };
const SmallestColumn = 3;

export let zoom = Minutes;
export const showsDay = () => zoom === Day;
export const switchZoom = () => { zoom = showsDay() ? Minutes : Day; };

const Top = 32;
const Ground = 180;
const Height = 202;
const Left = 44;
const LabelWidth = 60;

/** From the ground up: what went wrong stands where it is seen first. */
const Outcomes = /** @type {const} */ (['failed', 'retrying', 'late', 'running', 'ok', 'skipped', 'due']);

/** How wide the axis is, and how much time that is. A narrow one shows less time, not smaller columns. */
function scale() {
  const width = document.getElementById('axis')?.clientWidth || Math.min(innerWidth - 32, 1120);
  const fit = showsDay() ? Math.floor : Math.round;
  const column = Math.max(SmallestColumn, fit(width / (2 * zoom.side / zoom.step)));
  return { width, column, middle: Math.round(width / 2), side: width / 2 / column * zoom.step };
}

/** @param {number} unix @returns {number} When the column begins that this moment is in. */
const slotOf = unix => Math.floor(unix / zoom.step) * zoom.step;

/** What to ask /xcron/timeline for. */
export function axisSpan() {
  const { side } = scale();
  return { from: slotOf(now() - side), to: slotOf(now() + side) + zoom.step, step: zoom.step };
}

/**
 * @typedef {object} View What of the axis is looked at: the times at which columns begin.
 * @property {number | null} chosen
 * @property {number | null} pointed Under the pointer.
 * @property {(time: number | null) => void} choose
 * @property {(time: number | null) => void} point
 */

/**
 * @param {Slot[]} slots
 * @param {number} started When the node did. Where nothing ran before, the axis begins there.
 * @param {View} view
 */
export function drawTimeAxis(slots, started, { chosen, pointed, choose, point }) {
  const { width, column, middle, side } = scale();
  const present = now();
  const place = (/** @type {number} */ unix) => middle + Math.round((unix - present) / zoom.step * column);
  const shown = slots.filter(slot => total(slot) > 0 && place(Number(slot.time)) >= Left);
  const top = topOf(Math.max(10, ...shown.map(total)));
  const isYoung = place(started) > Left && Number(shown[0]?.time ?? present) > started - zoom.step;
  const begin = isYoung ? place(started) : Left;
  const fits = (/** @type {number} */ unix) => place(unix) > begin && place(unix) < width - LabelWidth / 2;

  const timeAt = (/** @type {MouseEvent} */ event) => {
    const x = event.clientX - /** @type {Element} */ (event.currentTarget).getBoundingClientRect().left;
    return slotOf(present + (x - middle) / column * zoom.step);
  };
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const steps = { ArrowLeft: -1, ArrowRight: 1, PageDown: -6, PageUp: 6 }[event.key];
    if (steps) choose((chosen ?? slotOf(present)) + steps * zoom.step);
    else if (event.key === 'Escape') choose(null);
    else return;
    event.preventDefault();
  };

  const looked = pointed ?? chosen;
  return [
    h('div', {
      id: 'axis', class: 'axis', role: 'slider', tabindex: 0, 'aria-label': text.axis.label,
      'aria-valuemin': Math.round(-side), 'aria-valuemax': Math.round(side),
      'aria-valuenow': Math.round((chosen ?? present) - present),
      'aria-valuetext': describe(slots, chosen ?? slotOf(present)),
      onkeydown,
      onclick: (/** @type {MouseEvent} */ event) => choose(timeAt(event) === chosen ? null : timeAt(event)),
      onpointermove: (/** @type {MouseEvent} */ event) => point(timeAt(event)),
      onpointerleave: () => point(null),
    }, h('svg', { height: Height, 'aria-hidden': 'true' },
      looked !== null && h('rect', {
        key: 'looked', class: 'looked', x: place(looked) - 1, y: Top - 8, width: column + 1, height: Ground - Top + 8,
      }),
      drawScale(top),
      labelTimes(present - side, present + side).filter(fits).map(unix => drawLabel(unix, place(unix))),
      shown.map(slot => h('g', { key: slot.time, transform: `translate(${place(Number(slot.time))} 0)` },
        drawColumn(slot, column - (column > 4 ? 2 : 1), top))),
      h('line', { key: 'ground', class: 'ground', x1: begin, x2: width, y1: Ground + .5, y2: Ground + .5 }),
      begin > 170 && h('text', { key: 'started', class: 'started', x: begin - 8, y: Ground + 4 },
        text.axis.started(clock(started))),
      h('g', { key: 'now', class: 'now', transform: `translate(${middle} 0)` },
        h('line', { x1: .5, x2: .5, y1: 20, y2: Ground + 1 }),
        h('rect', { x: -34, width: 69, height: 22, rx: 11 }),
        h('text', { x: .5, y: 15 }, clockWithSeconds(present))))),
    looked === null ? drawLegend() : h('p', { class: 'legend' }, describe(slots, looked)),
  ];
}

/** The end of the scale, whose half is a round number. @param {number} most */
function topOf(most) {
  const unit = 2 * 10 ** Math.floor(Math.log10(most / 2));
  return Math.ceil(most / unit) * unit;
}

/** @param {number} top */
const drawScale = top => h('g', { key: 'scale', class: 'scale' },
  h('text', { y: 14 }, text.axis.unit(duration(zoom.step))),
  [[top, Top], [top / 2, (Top + Ground) / 2]].map(([runs, y]) => [
    h('text', { y: y + 4 }, number(runs)),
    h('line', { x1: Left, x2: '100%', y1: y + .5, y2: y + .5 })]));

/** Every 5 minutes, or every 6 hours by the reader's clock. @param {number} from @param {number} to */
const labelTimes = (from, to) =>
  Array.from({ length: (to - from) / zoom.step + 1 }, (_, column) => slotOf(from) + column * zoom.step)
    .filter(unix => showsDay() ? /T(00|06|12|18):00/.test(toWallTime(unix)) : unix % 300 === 0);

/** @param {number} unix @param {number} x */
const drawLabel = (unix, x) => h('g', { key: `label ${unix}`, class: 'label', transform: `translate(${x} 0)` },
  h('line', { x1: .5, x2: .5, y1: Ground, y2: Ground + 5 }),
  h('text', { y: Height - 4 }, (clock(unix) === '00:00' ? date : clock)(unix)));

/**
 * Heights are in proportion to the runs, but what failed is always seen.
 * @param {Slot} slot @param {number} width @param {number} top
 */
function drawColumn(slot, width, top) {
  const { ok = 0, overdue = 0 } = slot;
  const late = Math.min((slot.late ?? 0) - overdue, ok);
  const counts = { ...countsOf(slot), late: late + overdue, ok: ok - late };
  let y = Ground;
  return Outcomes.filter(outcome => counts[outcome]).map(outcome => {
    const height = Math.max(outcome === 'failed' ? 3 : 1, Math.round((Ground - Top) * (counts[outcome] ?? 0) / top));
    y -= height;
    return h('rect', { key: outcome, class: outcome, y, width, height });
  });
}

/** The node counts a run that is retrying also as running. @param {Slot} [slot] */
const countsOf = slot => ({ ...slot, running: (slot?.running ?? 0) - (slot?.retrying ?? 0) });

/** Each run once: late ones are among those that succeeded, failed or are overdue. @param {Slot} slot */
const total = ({ ok = 0, failed = 0, running = 0, skipped = 0, overdue = 0, due = 0 }) =>
  ok + failed + running + skipped + overdue + due;

/** @param {Slot[]} slots @param {number} time @returns {string} "10:31:20: 12 succeeded, 3 failed" */
function describe(slots, time) {
  const slot = countsOf(slots.find(slot => Number(slot.time) === time));
  const counts = Outcomes.filter(outcome => slot[outcome])
    .map(outcome => `${number(slot[outcome] ?? 0)} ${text.outcome[outcome]}`);
  return `${(showsDay() ? dateAndClock : clockWithSeconds)(time)}: ${counts.join(', ') || text.axis.nothing}`;
}

const drawLegend = () => h('ul', { class: 'legend' },
  Outcomes.map(outcome => h('li', { class: outcome }, text.outcome[outcome])));
