// Reads the days of a file: a yearly file of holiday-cn, or a plain list. The command line reads many more forms
// (DaysFile.cs). This refuses a line that could mean something else there.

import { words } from '../texts/calendars.js';

const MaxBytes = 1 << 20;

const Dates = /(?<!\d)(\d{4}[-/]\d\d?[-/]\d\d?)(?!\d)/;
const Mark = /^(?:(on(?! (?:leave|holiday|vacation))|[补補上]?班)|off|休)(?= |$)/i;
const LastMark = / (on|[补補上]?班)$/i;

/** Numbers that belong to a name, as in "2nd day", "Day 2", "July 4" and "New Year 2027". */
const NumberOfName = /\b(\d+(st|nd|rd|th|er)|(day|may|july) \d\d?|(1\d|20)\d\d)\b|\b\d\d?\. (?=[a-z])|第\d+天|\d+周年/gi;

/** Flags, times, ranges and further dates. */
const Value = /[\d✓✔√×✗{}<>]|\b(true|false)\b|[两三五七八]天|(^| )([ynft是否]|yes|no)$|^(\.\.|[~至到起]|to\b|through\b|until\b)/i;

/** Words that no name of a holiday has. */
const Doubt = new RegExp('班|工作|交易|[开開][市盘]|[营營営][业業]|出勤|不放?假|不休|非[节假]|取消|[照正]常|平日|半[天日]|[上下]午'
  + '|(?<![a-z])(work(ing)?(day)?|trading|business|(re)?opens?|make.?up|half|early clos|not|non|except|cancell?ed'
  + '|observance|normal|arbeitstag|werktag)(?![a-z])', 'i');

/** Words that lead to the next date. */
const Connection = /([-–—~至到…:/(]|\.\.|\b(to|through|until|till|from|for|of))$|\([^)]*$/i;

/** The header of a table with only dates and their names. Other columns could say that a day is a working day. */
const Header = /^\s*"?(date|日期)"?( *[,;\t] *"?(name|名称)"?)?[,; \t]*(?=[\r\n])/i;

/** @typedef {[string, 'off' | 'on']} Day */

/** @param {File} file @returns {Promise<{ name: string, days: Day[], through?: string }>} @throws {Error} */
export async function readDays(file) {
  const { name } = file;
  const content = await decode(file);
  if (content.trimStart().startsWith('{')) return { name, ...readYear(name, content) };

  /** @type {Map<string, Day[1]>} */
  const days = new Map();
  if (!Dates.test(content)) throw new Error(words.unknownFile(name));
  const lines = content.replace(Header, header => header.replace(/[^\r\n]/g, '')).split(/\r\n?|\n/);
  lines.forEach((line, index) => readLine(`${name}:${index + 1}`, line.split('#')[0], days));
  if (days.size === 0) throw new Error(words.unknownFile(name));
  const daysOff = [...days.keys()].filter(date => days.get(date) === 'off').sort();
  if (skipWeekends(daysOff) && !/\d[\s,;"]+(off\b|休)/i.test(content)) throw new Error(words.tradingDays(name));
  return { name, days: [...days] };
}

/** Whether sorted dates are most days of their time, but almost never a certain weekday. @param {string[]} dates */
function skipWeekends(dates) {
  const { length } = dates;
  const weekdays = dates.map(date => new Date(date).getUTCDay());
  return length >= 20 && length * 2 > (Date.parse(dates[length - 1]) - Date.parse(dates[0])) / 86_400_000 + 1
    && [0, 1, 2, 3, 4, 5, 6].some(day => weekdays.filter(other => other === day).length * 20 <= length);
}

/** In GBK, the mark of a working day would be lost. @param {File} file */
async function decode(file) {
  if (file.size > MaxBytes) throw new Error(words.notText(file.name));
  const bytes = new Uint8Array(await file.arrayBuffer());
  const encoding = bytes[0] === 0xFF ? 'utf-16le' : bytes[0] === 0xFE ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).normalize('NFKC');
  } catch {
    throw new Error(words.notText(file.name));
  }
}

/** @param {string} name @param {string} json */
function readYear(name, json) {
  const { year, days: listed } = parse(json);
  if (!Number.isInteger(year) || !Array.isArray(listed)) throw new Error(words.unknownFile(name));

  /** @type {Map<string, Day[1]>} */
  const days = new Map();
  for (const day of listed) {
    if (!isDate(day?.date) || Math.abs(parseInt(day.date) - year) > 1) throw new Error(words.noDate(name, show(day)));
    if (typeof day.isOffDay !== 'boolean') throw new Error(words.unclear(name, show(day)));
    add(name, days, [day.date, day.isOffDay ? 'off' : 'on']);
  }
  return { days: [...days], through: `${year}-12-31` };
}

/** @param {string} place @param {string} line @param {Map<string, Day[1]>} days */
function readLine(place, line, days) {
  const [lead, ...parts] = line.split(Dates);
  if (plain(lead)) throw new Error((parts.length > 0 ? words.unclear : words.noDate)(place, show(line)));
  for (let index = 0; index < parts.length; index += 2) {
    const date = parts[index].split(/[-/]/).map(digits => digits.padStart(2, '0')).join('-');
    if (!isDate(date)) throw new Error(words.noDate(place, show(line)));

    // "start,end,name" is a range, and a mark after several dates can be meant for all of them.
    const [text, next] = [plain(parts[index + 1]), parts[index + 3]];
    const isShared = !text && next !== undefined && !parts[index + 1].includes('"')
      && (isWeekend(date) ? listOf(plain(next), date) === 'on' : parts.length === 4 && /^[,;\t].*\p{L}/u.test(next));
    const list = listOf(text, date);
    if (!list || isShared || next !== undefined && Connection.test(text)) {
      throw new Error(words.unclear(place, show(line)));
    }
    add(place, days, [date, list]);
  }
}

/** @param {string} text The words after a date. @param {string} date @returns {Day[1] | undefined} */
function listOf(text, date) {
  if (Value.test(text.replace(NumberOfName, ''))) return undefined;
  const mark = Mark.exec(text);
  if (mark) return (mark[1] ? / (off|休|放假)$/i : LastMark).test(text) ? undefined : mark[1] ? 'on' : 'off';
  const name = text.replace(LastMark, '');
  if (Doubt.test(name)) return undefined;
  if (name !== text) return /放假|(?<!调)休|\boff\b/i.test(name) ? undefined : 'on';
  return isWeekend(date) && /[调調]休/.test(name) && !name.includes('放假') ? undefined : 'off';
}

/** @param {string} place @param {Map<string, Day[1]>} days @param {Day} day */
function add(place, days, [date, list]) {
  if ((days.get(date) ?? list) !== list) throw new Error(words.both(place, date));
  days.set(date, list);
}

/** @param {string} text */
const plain = text => text.replace(/[\s,;|、"[\]]+/g, ' ').trim();

/** @param {unknown} source */
const show = source => JSON.stringify(source).slice(0, 80);

/** @param {any} date */
const isDate = date => typeof date === 'string' && new Date(date).toJSON()?.slice(0, 10) === date;

/** @param {string} date */
const isWeekend = date => new Date(date).getUTCDay() % 6 === 0;

/** @param {string} json @returns {any} Empty if it is no JSON. */
function parse(json) {
  try {
    return JSON.parse(json);
  } catch {
    return {};
  }
}
