// What only the page of a run says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  id: 'Run id',
  scheduled: 'Scheduled for ',
  attempt: (number = 0) => number ? `Attempt ${number}` : 'No attempt',
  attempts: (first = 0, last = 0) => `Attempts ${first}–${last}`,
  alike: 'Each had this result',
  noResponseYet: 'No response yet.',
  ownResponse: 'Its response differs in an id or a time',
  others: 'xcron has no record of the other attempts.',
  response: 'Response',
  request: 'Request',
  bodyToday: 'This is the body that the task has now.',
  headers: 'Headers that xcron added',
  aboutHeaders: 'Search the log of your service for these. They are those of the last attempt, '
    + 'but a renamed task can have its new name here. Signatures, tokens and the headers of the task are not shown.',
  trace: 'Trace id',
  aboutTrace: 'It is in the header traceparent, unless the task had its own.',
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
  attempts: (first, last) => `第 ${first}–${last} 次尝试`,
  alike: '每次的结果都相同',
  noResponseYet: '还没有收到响应。',
  ownResponse: '它的响应中有不同的 ID 或时间',
  others: 'xcron 没有其他尝试的记录。',
  response: '响应',
  request: '请求',
  bodyToday: '这是任务当前的请求体。',
  headers: 'xcron 添加的请求头',
  aboutHeaders: '可以用它们搜索服务的日志。这些值来自最后一次尝试，但改过名的任务在这里可能显示新名称。签名、令牌和任务自己的请求头不会显示。',
  trace: 'Trace ID',
  aboutTrace: '它在请求头 traceparent 中，除非任务自己设置了这个请求头。',
  sentBy: node => `由 xcron ${node} 发送`,
  before: '上一步的执行',
  needsNothing: '这次执行不需要重试：它已完成或已被忽略，或者同一计划时间已有更新的执行。',
  taskGone: '该任务已不存在。',
  unknown: 'xcron 没有这次执行的记录，或记录已被清除。',
};

export const words = language === 'zh' ? chinese : english;
