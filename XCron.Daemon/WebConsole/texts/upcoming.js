// What only the page Upcoming says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  search: 'Search by name, URL or tag',
  span: 'Span of time',
  day: 'Next 24 hours',
  week: 'Next 7 days',
  rare: 'Daily and rare tasks',
  once: 'One-time tasks',
  frequent: 'Frequent tasks',
  afterwards: 'afterwards',
  until: ' until ',
  blocked: 'blocked by ',
  queuePaused: 'its queue is paused',
  runs: (count = '') => count === '1' ? '1 run' : `${count} runs`,
  empty: 'Nothing is due in this time.',
  cut: 'There are more rows. Search to find them.',
};

/** @type {typeof english} */
const chinese = {
  search: '按名称、URL 或标签搜索',
  span: '时间范围',
  day: '未来 24 小时',
  week: '未来 7 天',
  rare: '每日及低频任务',
  once: '一次性任务',
  frequent: '高频任务',
  afterwards: '随后执行',
  until: '，直到 ',
  blocked: '受阻于 ',
  queuePaused: '队列已暂停',
  runs: count => `共 ${count} 次`,
  empty: '这段时间没有到期的任务。',
  cut: '还有更多任务，请通过搜索查找。',
};

export const words = language === 'zh' ? chinese : english;
