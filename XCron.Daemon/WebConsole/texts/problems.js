// What only the list of problems says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  allFailures: 'Show all failures',
  showTasks: 'Show the tasks',
  showRuns: 'Show the runs',
  openCalendar: 'Open the calendar',
  openCluster: 'Show the nodes',
  resumeAll: 'Resume all',
};

/** @type {typeof english} */
const chinese = {
  allFailures: '查看全部失败',
  showTasks: '查看任务',
  showRuns: '查看执行',
  openCalendar: '打开日历',
  openCluster: '查看节点',
  resumeAll: '全部恢复',
};

export const words = language === 'zh' ? chinese : english;
