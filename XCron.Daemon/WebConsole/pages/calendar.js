// Calendar: how many runs the next week brings, hour by hour: where the peaks are, and where there is room.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { clock, date, exact, now, number, text } from '../core/language.js';
import { holdStill, redraw } from '../core/router.js';
import { areMany, drawFamilies } from '../parts/families.js';
import { drawRunList } from '../parts/runs.js';

const Hour = 3600;
const Days = 7;
const Shades = 5;
const MostRuns = 200;
const MostFamilies = 20;
const Repeating = 1;

/** @returns {import('../core/router.js').Page} */
export function open() {
  const words = text.calendar;
  const week = new Question('timeline', 1000);
  const runs = new Question('listRuns');
  const families = new Question('listFamilies');
  let chosen = 0;

  /** @param {number} hour */
  const choose = async hour => {
    chosen = hour;
    runs.data = families.data = null;
    redraw();
    const since = Math.max(hour, Math.floor(now())); // A run that was due before is stuck, not upcoming.
    const span = { since, until: hour + Hour };
    await families.ask(span);
    if (chosen !== hour) return;
    await runs.ask({ ...span, status: 'due', type: areMany(families.data) ? Repeating : null, limit: MostRuns });
  };

  return {
    title: () => words.title,

    async refresh() {
      const from = new Date(now() * 1000).setHours(0, 0, 0, 0) / 1000;
      await week.refresh({ from, to: from + (Days * 24 + 1) * Hour, step: Hour });
    },

    draw() {
      const most = Math.max(0, ...(week.data?.steps ?? []).map(step => step.due ?? 0));
      const coming = holdStill('hour', runs.data?.runs ?? [], run => `${run.task_id} ${run.scheduled_time}`);
      return [
        h('header', { class: 'title' }, h('div', {},
          h('h1', {}, words.title),
          week.data && h('p', { class: 'quiet' }, most > 0 ? words.peak(number(most)) : words.empty))),
        week.error && h('p', { class: 'error', role: 'alert' }, week.error),
        most > 0 && week.data && drawWeek(week.data.steps, chosen, choose),
        chosen > 0 && h('section', { class: 'chosen-runs' },
          h('h2', {}, `${date(chosen)} ${clock(chosen)} – ${clock(chosen + Hour)}`),
          runs.error && h('p', { class: 'error' }, runs.error),
          runs.data?.runs.length === 0 && !areMany(families.data) && h('p', { class: 'quiet' }, words.free),
          h('div', { id: 'hour' }, drawRunList(coming)),
          runs.data?.next_cursor && h('p', { class: 'quiet' }, words.first(number(MostRuns))),
          runs.data && areMany(families.data)
            && h('ul', { class: 'lines' }, drawFamilies(families.data, MostFamilies, '&order=next_run'))),
      ];
    },
  };
}

/**
 * @param {Slot[]} steps An hour each, from midnight on.
 * @param {number} chosen
 * @param {(hour: number) => void} choose
 */
function drawWeek(steps, chosen, choose) {
  const most = Math.max(1, ...steps.map(step => step.due ?? 0));

  /** @param {Slot} step @param {string} day */
  const drawHour = (step, day) => {
    const from = Number(step.time);
    const due = step.due ?? 0;
    return from + Hour > now() && h('button', {
      class: `shade${Math.ceil(due / most * Shades)}`, onclick: () => choose(from),
      onpointerover: (/** @type {any} */ event) => { event.target.title = `${exact(from)}: ${number(due)}`; },
      'aria-label': `${day} ${clock(from)}: ${short(due)}`, 'aria-pressed': String(from === chosen),
    }, due > 0 && short(due));
  };

  // By the local clock: a day on which it changes has 23 or 25 hours.
  const local = (/** @type {Slot} */ step) => new Date(Number(step.time) * 1000);
  const days = [...Map.groupBy(steps, step => local(step).getDate()).values()].slice(0, Days);
  const hours = [...Array(24).keys()];

  /** @param {Slot[]} steps */
  const drawDay = steps => {
    const day = date(Number(steps[0].time));
    const byHour = Map.groupBy(steps, step => local(step).getHours());
    return h('tr', { key: steps[0].time },
      h('th', { scope: 'row' }, day),
      hours.map(hour => h('td', {}, byHour.get(hour)?.map(step => drawHour(step, day)))));
  };

  return h('div', { class: 'scrolled' }, h('table', { class: 'calendar' },
    h('thead', {}, h('tr', {}, h('td', {}), hours.map(hour => h('th', { scope: 'col' },
      h('span', { class: hour % 3 > 0 && 'hidden' }, String(hour).padStart(2, '0')))))),
    h('tbody', {}, days.map(drawDay))));
}

/** @param {number} count @returns {string} "940", "1.2k", "31k" */
const short = count => count < 1000 ? String(count) : `${(count / 1000).toFixed(count < 9950 ? 1 : 0)}k`;
