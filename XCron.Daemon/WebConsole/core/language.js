// Words, numbers and times in English or Chinese: by the browser's language, until the reader chooses.

import { h } from './elements.js';
import { startOfDay, zone } from './zones.js';
import { chinese } from '../texts/chinese.js';
import { english } from '../texts/english.js';

const Choice = 'xcron-language';

/** @type {'en' | 'zh'} */
export const language = /^zh/i.test(localStorage.getItem(Choice) ?? navigator.language) ? 'zh' : 'en';

export const otherLanguage = language === 'zh' ? 'en' : 'zh';

export const text = language === 'zh' ? chinese : english;

/** The text for a word of the API, such as a role. @param {Record<string, string>} texts @param {string} word */
export const textOf = (texts, word) => texts[word];

/** For Intl: the reader's own English or Chinese, so that dates look as everywhere else on this machine. */
const locale = navigator.languages.find(tag => tag.toLowerCase().startsWith(language)) ?? language;

/** It takes effect with a reload. */
export const switchLanguage = () => localStorage.setItem(Choice, otherLanguage);

// Times are short in the text, and exact with their zone on hover. Without a zone, they are in that of the page.

let offset = 0;

/** Unix seconds by the node's clock, once it is known. */
export const now = () => Date.now() / 1000 + offset;

/** @param {string} serverTime Unix seconds, as the API writes them. */
export function setClock(serverTime) {
  offset = Number(serverTime) - Date.now() / 1000;
}

/** @type {Map<string, Intl.DateTimeFormat>} The first takes 30 ms, so none is made before it is needed. */
const formatters = new Map();

/** @param {Intl.DateTimeFormatOptions} options */
function formatter(options) {
  const inZone = { ...options, timeZone: options.timeZone ?? zone() };
  const name = JSON.stringify(inZone);
  const made = formatters.get(name) ?? new Intl.DateTimeFormat(locale, { hourCycle: 'h23', ...inZone });
  formatters.set(name, made);
  return made;
}

/** @type {Intl.DateTimeFormatOptions} */
const Clock = { hour: '2-digit', minute: '2-digit' };
/** @type {Intl.DateTimeFormatOptions} */
const Day = { day: 'numeric', month: 'short' };

/** @param {number} count */
export const number = count => count.toLocaleString(locale);

/** @param {number} unix @param {string} [timeZone] @returns {string} "14:05" */
export const clock = (unix, timeZone) => formatter({ ...Clock, timeZone }).format(unix * 1000);

/** @param {number} unix @param {string} [timeZone] @returns {string} "14:05:09" */
export const clockWithSeconds = (unix, timeZone) =>
  formatter({ ...Clock, second: '2-digit', timeZone }).format(unix * 1000);

/** @param {number} unix @param {string} [timeZone] @returns {string} "Thu 17 Dec" */
export const date = (unix, timeZone) => formatter({ weekday: 'short', ...Day, timeZone }).format(unix * 1000);

/** @param {number} unix @param {string} [timeZone] @returns {string} "Thu 17 Dec, 14:05"; seconds if there are any. */
export const dateAndClock = (unix, timeZone = zone()) => formatter({
  weekday: 'short', ...Day, ...Clock, timeZone, ...unix % 60 > 0 && { second: '2-digit' },
  ...Math.abs(now() - unix) > 300 * 86400 && { year: 'numeric' },
}).format(unix * 1000);

/** A day in no time zone. @param {string} date "2026-12-17" @param {Intl.DateTimeFormatOptions} [options] */
export const day = (date, options = { weekday: 'short', ...Day }) =>
  formatter({ ...options, timeZone: 'UTC' }).format(Date.parse(date));

/** @param {number} unix @param {string} [timeZone] @returns {string} */
export function exact(unix, timeZone = zone()) {
  const whole = formatter({ dateStyle: 'full', timeStyle: 'medium', timeZone }).format(unix * 1000);
  const offsetName = formatter({ timeZoneName: 'longOffset', timeZone })
    .formatToParts(unix * 1000)
    .find(part => part.type === 'timeZoneName')?.value;
  return `${whole} ${offsetName} (${timeZone})`;
}

/** @param {number} unix Names the day unless it is today. A weekday alone is always a coming one. */
function short(unix) {
  const startOfToday = startOfDay(now());
  const days = (unix - startOfToday) / 86400;
  if (days >= 0 && days < 1) return (Math.abs(unix - now()) < 3600 ? clockWithSeconds : clock)(unix);
  return formatter(days > 0 && days < 7 ? { weekday: 'short', ...Clock }
    : Math.abs(days) < 300 ? { ...Day, ...Clock } : { ...Day, year: 'numeric' }).format(unix * 1000);
}

/**
 * @param {string | number | null | undefined} unix Unix seconds; nothing is shown for none.
 * @param {(unix: number) => string} [format]
 */
export function time(unix, format = short) {
  if (unix === null || unix === undefined) return null;
  const seconds = Number(unix);
  return h('time', { datetime: new Date(seconds * 1000).toISOString() }, format(seconds));
}

// Formatting exact times is slow, so it is done on hover.
addEventListener('pointerover', ({ target }) => {
  if (target instanceof HTMLTimeElement) target.title = exact(Date.parse(target.dateTime) / 1000);
});

/** How far off a coming time is; what is due is "now". @param {string | number} unix @returns {string} "in 4 min" */
export function ahead(unix) {
  const seconds = Number(unix) - now();
  return seconds < 1 ? text.time.now : text.time.ahead(duration(Math.floor(seconds)));
}

/** @param {number} seconds @returns {string} "12 ms", "4.2 s", "4 min", "3 h 20 min", "1 day 23 h" */
export function duration(seconds) {
  const { time: words } = text;
  if (seconds < 1) return `${Math.round(seconds * 1000)} ms`;
  if (seconds < 10 && seconds % 1 !== 0) return `${seconds.toFixed(1)} ${words.second}`;
  if (seconds < 60) return `${Math.round(seconds)} ${words.second}`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} ${words.minute}`;
  const minutes = Math.floor((seconds % 3600) / 60);
  if (seconds < 86400)
    return `${Math.floor(seconds / 3600)} ${words.hour}${minutes ? ` ${minutes} ${words.minute}` : ''}`;
  const hours = Math.floor((seconds % 86400) / 3600);
  return `${words.days(Math.floor(seconds / 86400))}${hours ? ` ${hours} ${words.hour}` : ''}`;
}

/** For a setting, which must not be rounded. @param {number} seconds @returns {string} "1 min 50 s" */
export function exactDuration(seconds) {
  const { days, hour, minute, second } = text.time;
  const [inDays, inHours, inMinutes] = [seconds / 86400, seconds % 86400 / 3600, seconds % 3600 / 60].map(Math.floor);
  const rest = Number((seconds % 60).toFixed(3));
  return [inDays && days(inDays), inHours && `${inHours} ${hour}`, inMinutes && `${inMinutes} ${minute}`,
    (rest || !seconds) && `${rest} ${second}`].filter(Boolean).join(' ');
}
