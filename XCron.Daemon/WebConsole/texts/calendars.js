// What only the page of calendars says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  what: 'A calendar says which days are working days. Its tasks skip or move their runs on the other days.',
  none: 'No calendars yet. Create one, and load the holidays from a file.',
  create: 'New calendar',
  weekdays: 'Usual working days',
  through: 'Known through',
  load: 'Load days from files',
  files: 'Files of holiday-cn, or days off as 2026-10-01. Add “on” after a working day',
  loaded: (count = '') => `Loaded ${count} days. Check them, then save.`,
  noDate: (place = '', entry = '') => `${place}: ${entry} has no date such as 2026-10-01`,
  unclear: (place = '', entry = '') => `${place}: ${entry} is not clearly a day off or a working day. `
    + 'Write “on” or “off” after each date. “xcron calendar load” also reads tables and ranges.',
  both: (place = '', date = '') => `${place}: ${date} is listed as a day off and as a working day`,
  notText: (file = '') => `${file} must be text in UTF-8 or UTF-16, of at most 1 MiB`,
  unknownFile: (file = '') => `${file} is neither a file of holiday-cn nor a list of dates. `
    + '“xcron calendar load” also reads tables and ICS files.',
  unpublished: (file = '') => `${file} has no days: its year is not published yet`,
  working: 'working day',
  off: 'day off',
  holiday: 'holiday',
  extra: 'extra working day',
  unknown: 'after the end',
  count: (days = 0) => days === 1 ? '1 working day' : `${days} working days`,
  ends: 'needs new days',
  endsOn: (date = '') => `Ends on ${date}. After that, only the usual working days count.`,
  ended: (date = '') => `Ended on ${date}. Since then, only the usual working days count.`,
  endless: 'It has no end, so no alert reminds you to add next year’s holidays.',
  usedBy: 'Used by',
  unused: 'No task uses it.',
  unsaved: (days = 0) => days === 0 ? 'Not saved yet' : days === 1 ? '1 day changed' : `${days} days changed`,
  ignored: 'Days after the end do not count. Change “Known through”.',
  discard: 'Discard',
  taken: (name = '') => `There is already a calendar ${name}.`,
  saveTitle: (name = '') => `Change the calendar ${name}?`,
  saveLoss: (count = '') => `${count === '1' ? '1 task follows' : `${count} tasks follow`} the change at once. `
    + 'A run that moves into the past counts as missed, and may start now.',
  saved: (name = '') => `Saved ${name}`,
  loss: 'This deletes its days.',
};

/** @type {typeof english} */
const chinese = {
  what: '日历规定哪些天是工作日。使用它的任务遇到休息日会跳过或改期。',
  none: '还没有日历。请新建一个，再从文件导入节假日。',
  create: '新建日历',
  weekdays: '每周的工作日',
  through: '有效期至',
  load: '从文件导入',
  files: 'holiday-cn 的文件，或形如 2026-10-01 的休息日列表。上班的日期后加“班”',
  loaded: count => `已导入 ${count} 天，请核对后保存。`,
  noDate: (place, entry) => `${place}：${entry} 中没有形如 2026-10-01 的日期`,
  unclear: (place, entry) => `${place}：无法确定 ${entry} 是休息日还是工作日。`
    + '请在每个日期后写“班”或“休”。表格和日期范围请用“xcron calendar load”导入。',
  both: (place, date) => `${place}：${date} 既是休息日又是工作日`,
  notText: file => `${file} 必须是 UTF-8 或 UTF-16 的文本，且不超过 1 MiB`,
  unknownFile: file => `${file} 既不是 holiday-cn 的文件，也不是日期列表。表格和 ICS 文件请用“xcron calendar load”导入。`,
  unpublished: file => `${file} 中没有日期：这一年的安排尚未公布`,
  working: '工作日',
  off: '休息日',
  holiday: '节假日',
  extra: '调休上班',
  unknown: '有效期之后',
  count: days => `${days} 个工作日`,
  ends: '需要更新',
  endsOn: date => `有效期至 ${date}。之后只按每周的工作日计算。`,
  ended: date => `已于 ${date}到期，现在只按每周的工作日计算。`,
  endless: '没有设置有效期，因此不会有告警提醒你添加明年的节假日。',
  usedBy: '使用它的任务',
  unused: '没有任务使用它。',
  unsaved: days => days === 0 ? '尚未保存' : `已修改 ${days} 天`,
  ignored: '有效期之后的日期不起作用，请修改“有效期至”。',
  discard: '放弃修改',
  taken: name => `已经有名为 ${name} 的日历。`,
  saveTitle: name => `修改日历 ${name}？`,
  saveLoss: count => `${count} 个任务会立即按新的日历执行。改期到过去的执行算作错过，可能马上开始。`,
  saved: name => `已保存 ${name}`,
  loss: '其中的日期将会丢失。',
};

export const words = language === 'zh' ? chinese : english;
