// The problems and notices of /xcron/status in the reader's language. Only the node decides what is a problem.

import { number, text, time } from '../core/language.js';

/** The problems first. @param {Answers['status'] | null} status */
export const findingsOf = status => status ? [...status.problems, ...status.notices] : [];

/** @param {Answers['status'] | null} status */
export const holdupsOf = status => findingsOf(status).filter(finding => finding.kind === 'times_waiting');

/** A kind of a later version keeps the node's own words. @param {Finding} finding */
export function describe({ kind, message, name, peer, detail, since, count, more }) {
  const words = text.findings[/** @type {keyof typeof text.findings} */ (kind)];
  if (!words) return message;
  const subject = name ?? (count ? number(count) + (more ? '+' : '') : '…');
  return [words(subject, peer ?? detail), since && text.now.since, time(since)];
}

/** The error or the figures that `describe` leaves out. @param {Finding} finding */
export const detailOf = ({ kind, detail }) =>
  kind in text.findings && kind !== 'clock_wrong' && kind !== 'calendar_ending' && detail;
