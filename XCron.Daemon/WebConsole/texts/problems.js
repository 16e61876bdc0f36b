// What only the list of problems says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  pages: {
    failures: 'Show all failures',
    tasks: 'Show the tasks',
    runs: 'Show the runs',
    calendars: 'Open the calendar',
    cluster: 'Show the nodes',
    queues: 'Queues',
    alerts: 'Alerts',
  },
  resumeAll: 'Resume all',
};

/** @type {typeof english} */
const chinese = {
  pages: {
    failures: '查看全部失败',
    tasks: '查看任务',
    runs: '查看执行',
    calendars: '打开日历',
    cluster: '查看节点',
    queues: '队列',
    alerts: '告警',
  },
  resumeAll: '全部恢复',
};

export const words = language === 'zh' ? chinese : english;
