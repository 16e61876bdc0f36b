// What only the page of a run says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  id: 'Run id',
  scheduled: 'Scheduled for ',
  attempt: (number = 0) => number ? `Attempt ${number}` : 'No attempt',
  others: 'This node does not remember the other attempts.',
  response: 'Response',
  request: 'Request',
  bodyToday: 'This is the body that the task has now.',
  sentBy: (node = '') => `Sent by xcron ${node}`,
  before: 'The run that it follows',
  needsNothing: 'This run needs no retry. It succeeded or was dismissed, or there is a newer run of its time.',
  taskGone: 'Its task no longer exists. ',
  unknown: 'xcron does not know this run, or has forgotten it.',
};

/** @type {typeof english} */
const chinese = {
  id: '执行 ID',
  scheduled: '计划时间 ',
  attempt: number => number ? `第 ${number} 次尝试` : '未曾尝试',
  others: '本节点没有其他尝试的记录。',
  response: '响应',
  request: '请求',
  bodyToday: '这是任务当前的请求体。',
  sentBy: node => `由 xcron ${node} 发送`,
  before: '上一步的执行',
  needsNothing: '这次执行不需要重试：它已完成或已被忽略，或者同一计划时间已有更新的执行。',
  taskGone: '该任务已不存在。',
  unknown: 'xcron 没有这次执行的记录，或记录已被清除。',
};

export const words = language === 'zh' ? chinese : english;
