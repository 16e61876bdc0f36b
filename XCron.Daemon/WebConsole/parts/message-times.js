// The node writes the times of a message in the zone of its task, and names that zone only once.

import { dateAndClock, text, time } from '../core/language.js';
import { knownZone, toWallTime } from '../core/zones.js';

/** What people or services wrote. It stays as it is. */
const Quoted = /"[^"]*"|“[^”]*”/;

/** "Fri 1 Jan 01:00", or the same in Chinese. */
const Time = /(?<written>(?:\w{3} \d+ \w{3}|\d+ 月 \d+ 日周.) \d\d:\d\d(?::\d\d)?)/;
const Zone = /(?: \(|（)(?<zone>UTC[+\-\d:]*|\w+\/[\w/+-]+)[)）]/;
const Pieces = new RegExp(`${Quoted.source}|${Time.source}(?:${Zone.source})?`, 'g');

/** In seconds: each quarter of an hour from UTC-12 to UTC+14. */
const Offsets = Array.from({ length: 26 * 4 + 1 }, (_, quarter) => (quarter - 12 * 4) * 900);

/** The names of the fields that hold a time. */
const TimeField = /(time|since|until)$/;

/**
 * Returns a function that draws a part of a finding's message with its times in the zone of the page. A time that is
 * in no field of the finding stays as it was written, and gets the name of its zone.
 * @param {Pick<Finding, 'message' | 'run' | 'waits_for' | 'backfill'>} found
 */
export function timesOf(found) {
  const { message = '', run, waits_for, backfill } = found;
  const zoneOfMessage = timesIn(message).find(({ groups }) => groups?.zone)?.groups?.zone;
  const moments = [found, run, waits_for, backfill, backfill?.run]
    .flatMap(about => Object.entries(about ?? {}))
    .filter(([field, value]) => TimeField.test(field) && value)
    .map(([, value]) => Math.floor(Number(value)));

  /** @param {Record<string, string | undefined>} groups */
  const drawTime = ({ written = '', zone = zoneOfMessage }) => {
    const moment = moments.find(unix => wordingsOf(unix, zone).includes(written));
    if (moment) return time(moment, dateAndClock);
    return zone ? `${written} (${zone})` : written;
  };

  return (/** @type {string} */ part) => {
    let end = 0;
    const drawn = timesIn(part).map(match => {
      const before = part.slice(end, match.index);
      end = match.index + match[0].length;
      return [before, drawTime(match.groups ?? {})];
    });
    return [drawn, part.slice(end)];
  };
}

/** @param {string} part */
const timesIn = part => [...part.matchAll(Pieces)].filter(({ groups }) => groups?.written);

/**
 * How the node may have written a time. A message about a backlog can name no zone, and then any offset may be meant.
 * @param {number} unix @param {string} [zone]
 */
function wordingsOf(unix, zone) {
  if (!zone) return Offsets.map(offset => asWritten(unix + offset, 'UTC'));
  return knownZone(zone) ? [asWritten(unix, zone)] : [];
}

/** @param {number} unix @param {string} [zone] */
function asWritten(unix, zone) {
  const wallTime = toWallTime(unix, zone);
  const clock = wallTime.slice(11).replace(/:00$/, '');
  return `${text.time.dayOfMessage(new Date(wallTime.slice(0, 10)))} ${clock}`;
}
