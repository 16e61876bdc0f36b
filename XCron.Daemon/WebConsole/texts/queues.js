// What only the page of the queues says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  what: 'A queue limits the callbacks to a service, across the whole cluster. A task names its queue.',
  create: 'New queue',
  noQueues: 'No queues yet.',
  limits: 'Limits',
  perSecond: (count = '') => `${count} per second`,
  atOnce: (count = '') => `${count} at once`,
  none: 'none',
  waiting: 'Waiting',
  held: (count = '') => `Paused, ${count} waiting`,
  until: ' · expected to end ',
  running: 'Running',
  retrying: 'Retrying',
  failed: 'Failing tasks',
  loss: 'This deletes its limits.',
  taken: (name = '') => `The queue ${name} exists already. Edit it in the list.`,
};

/** @type {typeof english} */
const chinese = {
  what: '队列在整个集群范围内限制对一个服务的回调。任务可以指定自己的队列。',
  create: '新建队列',
  noQueues: '还没有队列。',
  limits: '限制',
  perSecond: count => `每秒 ${count} 次`,
  atOnce: count => `同时 ${count} 次`,
  none: '无',
  waiting: '排队中',
  held: count => `已暂停，${count} 个在等待`,
  until: ' · 预计结束于 ',
  running: '执行中',
  retrying: '重试中',
  failed: '失败的任务',
  loss: '它的限制将会丢失。',
  taken: name => `队列 ${name} 已经存在，请在列表中编辑它。`,
};

export const words = language === 'zh' ? chinese : english;
