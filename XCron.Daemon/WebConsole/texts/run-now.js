// What only the question of "Run now" says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  title: (what = '') => `Run ${what} now?`,
  now: (count = '', time = '') =>
    `This starts ${count === '1' ? '1 new run' : `${count} new runs`} for the current time, ${time}.`,
  early: (count = '') => count === '1'
    ? 'The one-time task runs now, and not again at its time.'
    : `The ${count} one-time tasks run now, and not again at their times.`,
  resumes: (what = '') => `${what} is paused. This also resumes it.`,
  waits: (what = '') => `The queue of ${what} is paused. Nothing is sent until you resume it.`,
  ownLimits: 'A run that fails is retried only up to the limit of its task, also if the task is in order.',
  sends: 'What is sent',
  bodies: { body: 'JSON', text: 'Text' },
  mayEdit: 'You can change the body for this run. The task keeps its own.',
  ownBody: 'Only this run gets this body.',
  noJson: 'The body must be a JSON object or array. For anything else, choose Text.',
  action: 'Run with this body',
};

/** @type {typeof english} */
const chinese = {
  title: what => `立即执行 ${what}？`,
  now: (count, time) => `将以当前时间 ${time} 新开始 ${count} 次执行。`,
  early: count => `${count} 个一次性任务将立即执行，到原定时间不再执行。`,
  resumes: what => `${what} 已暂停，此操作会同时恢复它。`,
  waits: what => `${what} 的队列已暂停，恢复队列之前不会发送。`,
  ownLimits: '失败的执行只重试到所属任务的上限，按顺序执行的任务也是如此。',
  sends: '发送的内容',
  bodies: { body: 'JSON', text: '文本' },
  mayEdit: '可以只为这次执行修改请求体，任务本身不变。',
  ownBody: '只有这次执行使用这个请求体。',
  noJson: '请求体必须是 JSON 对象或数组。其他内容请选择“文本”。',
  action: '用这个请求体执行',
};

export const words = language === 'zh' ? chinese : english;
