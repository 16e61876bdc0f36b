// What only a backfill says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  title: (what = '') => `Run a range of days of ${what}`,
  explanation: (zone = '') => `Each day runs with all later steps, oldest first. The days are those of ${zone}.`,
  from: 'First day',
  to: 'Last day',
  again: 'Also repeat what has succeeded, with new run ids',
  showPlan: 'Show the plan',
  nothing: 'There is nothing to send.',
  sendTitle: (count = '') => count === '1' ? 'Send 1 run?' : `Send ${count} runs?`,
  send: 'Send',
  twice: 'The runs get new ids, so the service does their work again.',
  started: 'The backfill is running',
  cancelTitle: 'End the backfill?',
  cancel: 'End it',
};

/** @type {typeof english} */
const chinese = {
  title: what => `补跑 ${what} 的一段日期`,
  explanation: zone => `从最早的一天开始，每天都执行之后的所有步骤。日期按 ${zone} 计算。`,
  from: '第一天',
  to: '最后一天',
  again: '已成功的也用新的执行 ID 重做',
  showPlan: '查看计划',
  nothing: '没有需要发送的执行。',
  sendTitle: count => `发送这 ${count} 次执行？`,
  send: '发送',
  twice: '这些执行使用新的 ID，服务会重新做一遍。',
  started: '补跑已开始',
  cancelTitle: '结束这次补跑？',
  cancel: '结束补跑',
};

export const words = language === 'zh' ? chinese : english;
