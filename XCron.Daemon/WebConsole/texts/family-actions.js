// What only the actions for a whole family say. It is loaded with them.

import { language } from '../core/language.js';

const runs = (count = '') => count === '1' ? '1 run' : `${count} runs`;
const tasks = (count = '') => count === '1' ? '1 task' : `${count} tasks`;

const english = {
  retry: {
    title: (count = '') => `Retry ${runs(count)}?`,
    loss: 'Each keeps its run id. xcron goes on if you close this page.',
    button: 'Retry',
    done: (count = '') => `Retrying ${runs(count)}`,
  },
  dismiss: {
    title: (count = '') => `Dismiss ${runs(count)}?`,
    loss: 'They no longer count as problems, and nothing is sent. Dismiss only work that is done or not needed.',
    button: 'Dismiss',
    done: (count = '') => `Dismissed ${runs(count)}`,
  },
  resume: {
    title: (count = '') => `Resume ${tasks(count)}?`,
    loss: 'Those that are due are sent now.',
    button: 'Resume',
    done: (count = '') => `Resumed ${tasks(count)}`,
  },
  note: 'Note (optional)',
  nothing: 'Nothing is left to change.',
};

/** @type {typeof english} */
const chinese = {
  retry: {
    title: count => `重试这 ${count} 次执行？`,
    loss: '执行 ID 不变。关闭此页面后，xcron 仍会继续。',
    button: '重试',
    done: count => `正在重试 ${count} 次执行`,
  },
  dismiss: {
    title: count => `忽略这 ${count} 次执行？`,
    loss: '它们不再算作问题，也不会发送。请只忽略已经完成或不再需要的工作。',
    button: '忽略',
    done: count => `已忽略 ${count} 次执行`,
  },
  resume: {
    title: count => `恢复这 ${count} 个任务？`,
    loss: '其中已到期的会立即发送。',
    button: '恢复',
    done: count => `已恢复 ${count} 个任务`,
  },
  note: '备注（可不填）',
  nothing: '没有需要处理的任务。',
};

export const words = language === 'zh' ? chinese : english;
