// What only the history says. It is loaded with that part.

import { language } from '../core/language.js';

const english = {
  title: 'In the history',
  older: 'Older runs, from the history',
  statuses: { deleted: 'deleted' },
  unfinished: 'The search has not reached the oldest runs yet.',
  goOn: 'Search further',
  scheduled: 'due ',
  repaired: 'a retry has succeeded',
  startedBy: (who = '') => `started by ${who}`,
  earlierToo: 'and all earlier times',
  none: 'The history has no older runs.',
  completeSince: 'The history is complete only from ',
  behind: 'The history lacks the newest rows.',
};

/** @type {typeof english} */
const chinese = {
  title: '历史记录',
  older: '更早的执行（来自历史记录）',
  statuses: { deleted: '已删除' },
  unfinished: '搜索还没有到达最早的记录。',
  goOn: '继续搜索',
  scheduled: '计划时间 ',
  repaired: '之后重试已成功',
  startedBy: who => `由 ${who} 发起`,
  earlierToo: '及此前所有时间',
  none: '历史记录中没有更早的执行。',
  completeSince: '历史记录仅从此时起完整：',
  behind: '历史记录缺少最新的部分。',
};

export const words = language === 'zh' ? chinese : english;
