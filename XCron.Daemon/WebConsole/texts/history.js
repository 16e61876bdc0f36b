// What only the history says. It is loaded with that part.

import { language } from '../core/language.js';

const english = {
  title: 'In the history',
  older: 'Older runs, from the history',
  statuses: { deleted: 'deleted', outstanding: 'outstanding' },
  search: 'Search by any part of a name, such as 1001',
  status: 'Status',
  anyStatus: 'Any status',
  span: 'Span of time',
  anyTime: 'Any time',
  last: (days = 0) => days === 1 ? 'Last 24 hours' : `Last ${days} days`,
  noneFits: 'No matching runs.',
  unfinished: 'The search has not reached the oldest runs yet.',
  goOn: 'Search further',
  scheduled: 'due ',
  earlierToo: 'and all earlier times',
  none: 'The history has no older runs.',
  completeSince: 'The history is complete only from ',
  behind: 'The history lacks the newest rows.',
};

/** @type {typeof english} */
const chinese = {
  title: '历史记录',
  older: '更早的执行（来自历史记录）',
  statuses: { deleted: '已删除', outstanding: '已逾期' },
  search: '按名称的任意部分搜索，例如 1001',
  status: '状态',
  anyStatus: '全部状态',
  span: '时间范围',
  anyTime: '全部时间',
  last: days => days === 1 ? '最近 24 小时' : `最近 ${days} 天`,
  noneFits: '没有匹配的执行。',
  unfinished: '搜索还没有到达最早的记录。',
  goOn: '继续搜索',
  scheduled: '计划时间 ',
  earlierToo: '及此前所有时间',
  none: '历史记录中没有更早的执行。',
  completeSince: '历史记录仅从此时起完整：',
  behind: '历史记录缺少最新的部分。',
};

export const words = language === 'zh' ? chinese : english;
