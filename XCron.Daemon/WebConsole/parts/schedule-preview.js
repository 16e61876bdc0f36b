// What a schedule means: in words, and as its next times in the task's zone and in the reader's.

import { h } from '../core/elements.js';
import { ahead, dateAndClock, day, number, text, time } from '../core/language.js';
import { knownZone, readerZone } from '../core/zones.js';
import { words } from '../texts/edit.js';

const DaysOffShown = 12;

/** @param {(string | number)[]} times @param {string} [taskZone] */
export function drawTimes(times, taskZone) {
  const zones = [...new Set([knownZone(taskZone) ?? readerZone(), readerZone()])];
  const nameOf = (/** @type {string} */ zone) => zone === taskZone ? zone : words.yourZone(zone);
  return times.length > 0 && h('table', { 'aria-label': words.nextRuns },
    h('thead', {}, h('tr', {},
      zones.map(zone => h('th', {}, nameOf(zone))), h('td', { class: 'wide-only' }))),
    h('tbody', {}, times.map(unix => h('tr', {},
      zones.map(zone => h('td', {}, time(unix, seconds => dateAndClock(seconds, zone)))),
      h('td', { class: 'wide-only' }, h('small', {}, ahead(unix)))))));
}

/** @param {import('./form.js').Form} form @param {Reading[]} readings */
export const drawReadings = (form, readings) => h('fieldset', { key: 'readings', class: 'readings' },
  h('legend', { id: 'meaning' }, words.ambiguous),
  readings.map(({ dialect, format, description }) => h('button', {
    type: 'button', onclick: () => form.set('format', format),
  }, description, h('small', {}, words.dialects[dialect] ?? dialect, ' · ', h('code', {}, format)))));

/** @param {DayOff[]} days */
export const drawDaysOff = days => h('div', { key: 'days-off', class: 'days-off' },
  h('h3', {}, words.changedRuns),
  h('ul', { class: 'names' },
    days.slice(0, DaysOffShown).map(({ date, moved_to }) =>
      h('li', {}, h('s', {}, day(date)), moved_to ? ` → ${day(moved_to)}` : ` ${text.outcome.skipped}`)),
    days.length > DaysOffShown && h('li', {}, text.others(number(days.length - DaysOffShown)))));
