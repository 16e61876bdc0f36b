// What only the list of problems says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  runOf: 'The run of ',
  outstanding: 'Outstanding: the run of ',
  oldest: (count = '') => `${count} outstanding, from `,
  allFailures: 'Show all failures',
  showTasks: 'Show the tasks',
  openCalendar: 'Open the calendar',
  openCluster: 'Show the nodes',
  openServices: 'Show the services',
  down: (service = '') => `${service} is down`,
  catchingUp: (service = '') => `${service} works, and xcron is catching up`,
  waiting: (count = '') => `${count} ${count === '1' ? 'run is' : 'runs are'} waiting, since `,
  left: (count = '', all = '') => `${count} of ${all} runs are left, the oldest from `,
  backsOff: 'Fix the service. xcron is backing off, and will catch up by itself.',
  nothingToDo: 'There is nothing to do.',
};

/** @type {typeof english} */
const chinese = {
  runOf: '计划时间 ',
  outstanding: '已逾期，计划时间 ',
  oldest: count => `${count} 次逾期，最早的是 `,
  allFailures: '查看全部失败',
  showTasks: '查看任务',
  openCalendar: '打开日历',
  openCluster: '查看节点',
  openServices: '查看服务',
  down: service => `${service} 不可用`,
  catchingUp: service => `${service} 可用，xcron 正在补发`,
  waiting: count => `${count} 次执行在等待，始于 `,
  left: (count, all) => `共 ${all} 次执行，还剩 ${count} 次，最早的是 `,
  backsOff: '请修复服务。xcron 正在退避，服务恢复后会自动补发。',
  nothingToDo: '无需处理。',
};

export const words = language === 'zh' ? chinese : english;
