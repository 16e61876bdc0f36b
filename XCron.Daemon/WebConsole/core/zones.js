// The time zone of what is shown. A page about one periodic task has that task's zone, and any other the reader's.

const Choice = 'xcron-zone';
const DaySeconds = 86400;

/** @type {Map<string, Intl.DateTimeFormat>} */
const wallClocks = new Map();

/** @type {string | undefined} */
let ofPage;

/** @type {string | undefined} */
let ofReader;

export const browserZone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** The zone that the reader has chosen, or else that of the browser. */
export const readerZone = () => ofReader ??= knownZone(localStorage.getItem(Choice)) ?? browserZone();

/** The zone of every time on the open page. */
export const zone = () => ofPage ?? readerZone();

export const isZoneOfTask = () => ofPage !== undefined;

/** It takes effect with a reload. @param {string} name */
export function chooseZone(name) {
  if (name === browserZone()) localStorage.removeItem(Choice);
  else localStorage.setItem(Choice, name);
}

/** The frame calls this before it draws a page. @param {string | undefined} name */
export function showInZone(name) {
  ofPage = knownZone(name);
}

/** A node can know a zone that this browser does not. @param {string | null | undefined} name */
export function knownZone(name) {
  if (!name) return undefined;
  try {
    wallClockOf(name);
    return name;
  } catch {
    return undefined;
  }
}

/** What a clock in a zone shows, as datetime-local writes it. @param {number} unix @returns {string} */
export const toWallTime = (unix, timeZone = zone()) => wallClockOf(timeZone).format(unix * 1000).replace(' ', 'T');

/**
 * The reverse. A time that occurs twice means the first, and one that the clocks skip means the moment of the change,
 * as in a schedule: if 02:00 is followed by 03:00, then 02:30 means 03:00.
 * @param {string} wallTime "2026-12-17T08:00", or with seconds.
 * @returns {number} NaN if the text is no time.
 */
export function fromWallTime(wallTime, timeZone = zone()) {
  const asIfUtc = Date.parse(`${wallTime}Z`) / 1000;
  if (Number.isNaN(asIfUtc)) return NaN;
  const candidates = [asIfUtc - DaySeconds, asIfUtc + DaySeconds].map(near => asIfUtc - offsetAt(near, timeZone));

  // While a year is typed it is 0002 or 0020, and no offset can be read for it.
  if (candidates.some(Number.isNaN)) return NaN;
  const exact = candidates.find(unix => unix + offsetAt(unix, timeZone) === asIfUtc);
  if (exact !== undefined) return exact;

  // The change is at a whole minute between the two candidates.
  let unix = Math.ceil(candidates[1] / 60) * 60;
  while (unix < candidates[0] && unix + offsetAt(unix, timeZone) < asIfUtc) unix += 60;
  return unix;
}

/** When the day of a time has begun, or the day that is so many days later. @param {number} unix */
export function startOfDay(unix, days = 0, timeZone = zone()) {
  const midnight = Date.parse(toWallTime(unix, timeZone).slice(0, 10)) + days * DaySeconds * 1000;
  return fromWallTime(new Date(midnight).toISOString().slice(0, 16), timeZone);
}

/** In seconds ahead of UTC. @param {number} unix @param {string} timeZone */
const offsetAt = (unix, timeZone) => Date.parse(`${toWallTime(unix, timeZone)}Z`) / 1000 - Math.floor(unix);

/** Swedish writes a time almost as ISO 8601 does. @param {string} timeZone */
function wallClockOf(timeZone) {
  const made = wallClocks.get(timeZone)
    ?? new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  wallClocks.set(timeZone, made);
  return made;
}
