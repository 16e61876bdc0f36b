// What only the steps of a chain say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  title: 'Chain',
  time: 'Scheduled time',
  fails: (what = '') => `if ${what} fails`,
  ends: (what = '') => `even if ${what} fails`,
  notStarted: 'not started',
  blocks: 'blocks later runs',
  unneeded: 'not needed',
  forgotten: 'no longer known',
  cut: 'The chain has more steps. Open a step to see those around it.',
};

/** @type {typeof english} */
const chinese = {
  title: '任务链',
  time: '计划时间',
  fails: what => `${what} 失败时`,
  ends: what => `${what} 结束后，无论成败`,
  notStarted: '未开始',
  blocks: '阻塞后续执行',
  unneeded: '无需执行',
  forgotten: '记录已不再保留',
  cut: '任务链还有更多步骤。打开某一步可查看它前后的步骤。',
};

export const words = language === 'zh' ? chinese : english;
