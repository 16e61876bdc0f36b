// What only the page Runs says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  columns: { time: 'Time', task: 'Task', state: 'Status', result: 'Result', attempt: 'Attempt', duration: 'Duration' },
  search: 'Search by a part of a name or a title, such as 1001',
  anyStatus: 'Any status',
  outstanding: 'outstanding',
  span: 'Span of time',
  anyTime: 'Any time',
  last: (days = 0) => days === 1 ? 'Last 24 hours' : `Last ${days} days`,
  between: 'Between two times',
  from: 'From',
  to: 'To',
  scope: 'Earlier runs are listed too, if they had not ended when this range began.',
  needsBoth: 'Enter both a date and a time of day.',
  reversed: '“From” is later than “To”.',
  unreadable: (written = '') => `“${written}” in the address is not a time with a zone, such as 2027-01-04T08:00:00Z.`,
  cut: 'Only some of the runs that have not ended are listed here. Show all that are',
  onlyFirst: (count = '') => `Only the first ${count} are listed. Search for a part of the name to find the others.`,
  started: 'started ',
  ended: 'ended ',
  noneFits: 'No matching runs.',
  noneInRange: 'No matching runs in this time.',
  noneYet: 'No runs. They appear here as soon as a task is due.',
  allTimes: 'Search all times',
};

/** @type {typeof english} */
const chinese = {
  columns: { time: '时间', task: '任务', state: '状态', result: '结果', attempt: '尝试', duration: '耗时' },
  search: '按名称或标题的任意部分搜索，例如 1001',
  anyStatus: '全部状态',
  outstanding: '已逾期',
  span: '时间范围',
  anyTime: '全部时间',
  last: days => days === 1 ? '最近 24 小时' : `最近 ${days} 天`,
  between: '指定起止时间',
  from: '从',
  to: '到',
  scope: '包括更早到期、但当时尚未结束的执行。',
  needsBoth: '请同时填写日期和时间。',
  reversed: '开始时间晚于结束时间。',
  unreadable: written => `地址中的“${written}”不是带时区的时间，正确的写法如 2027-01-04T08:00:00Z。`,
  cut: '这里只列出了一部分尚未结束的执行。按状态查看全部：',
  onlyFirst: count => `只列出了前 ${count} 次执行。请搜索名称的一部分来查找其余的。`,
  started: '开始于 ',
  ended: '结束于 ',
  noneFits: '没有匹配的执行。',
  noneInRange: '这段时间内没有匹配的执行。',
  noneYet: '没有执行。任务到期后，执行会显示在这里。',
  allTimes: '搜索全部时间',
};

export const words = language === 'zh' ? chinese : english;
