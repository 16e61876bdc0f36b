// What only the question of "Run now" says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  title: (what = '') => `Run ${what} now?`,
  now: (count = '', time = '') =>
    `This starts ${count === '1' ? '1 new run' : `${count} new runs`} for the current time, ${time}.`,
  early: (count = '') => count === '1'
    ? 'The one-time task runs now, and not again at its time.'
    : `The ${count} one-time tasks run now, and not again at their times.`,
  oneAttempt: ' It gets 1 attempt, and is not retried.',
  attempts: (count = 0) => ` If it fails, xcron stops after at most ${count} attempts.`,
  keepsTrying: (period = '') => ` If it fails, xcron keeps trying for up to ${period}.`,
  ownLimits: ' A run that fails is retried only up to the limit of its task, also if the task is in order.',
  endsAtNextRun: ' The retries also end when the next run is due.',
  unlikeScheduled: ' Only scheduled runs are retried until they succeed.',
  noRetry: 'This does not retry the failed run. If you retry that run too, the work is done twice.',
  sends: 'What is sent',
  bodies: { body: 'JSON', text: 'Text' },
  mayEdit: 'You can change the body for this run. The task keeps its own.',
  ownBody: 'Only this run gets this body.',
  settlesNothing: ' It replaces no scheduled run, and ends no failure of a scheduled run.',
  noFollowers: ' The next steps of its chain do not follow.',
  noJson: 'The body must be a JSON object or array. For anything else, choose Text.',
  action: 'Run with this body',
};

/** @type {typeof english} */
const chinese = {
  title: what => `立即执行 ${what}？`,
  now: (count, time) => `将以当前时间 ${time} 新开始 ${count} 次执行。`,
  early: count => `${count} 个一次性任务将立即执行，到原定时间不再执行。`,
  oneAttempt: '它只尝试 1 次，不会重试。',
  attempts: count => `如果失败，xcron 最多尝试 ${count} 次就停止。`,
  keepsTrying: period => `如果失败，xcron 最多持续尝试 ${period}。`,
  ownLimits: '失败的执行只重试到所属任务的上限，按顺序执行的任务也是如此。',
  endsAtNextRun: '下一次执行到期时，重试也会结束。',
  unlikeScheduled: '只有计划内的执行才会重试到成功为止。',
  noRetry: '这不是重试失败的那次。如果那次也重试，同一件事会做两遍。',
  sends: '发送的内容',
  bodies: { body: 'JSON', text: '文本' },
  mayEdit: '可以只为这次执行修改请求体，任务本身不变。',
  ownBody: '只有这次执行使用这个请求体。',
  settlesNothing: '它不代替任何计划内的执行，也不会结束计划内执行的失败状态。',
  noFollowers: '任务链的后续步骤不会接着执行。',
  noJson: '请求体必须是 JSON 对象或数组。其他内容请选择“文本”。',
  action: '用这个请求体执行',
};

export const words = language === 'zh' ? chinese : english;
