// What is said about a time that holds back others. It is loaded with that part.

import { language } from '../core/language.js';

const english = {
  hidden: 'A task that this key does not see',
  missing: 'is needed, but is missing or has no done_within',
  waiting: (count = '') => `${count} ${count === '1' ? 'time waits' : 'times wait'} for it. `,
  willWait: 'Later times will wait for it. ',
  person: 'A person is needed.',
  trying: 'xcron is still trying, and will catch up by itself.',
  create: ' Create or restore it, or take it out of needs.',
  askOwner: ' Ask the owner of that task.',
  queue: 'Open the paused queue',
  tryNow: 'Try now',
};

/** @type {typeof english} */
const chinese = {
  hidden: '此密钥看不到的任务',
  missing: '被依赖，但它不存在或没有 done_within',
  waiting: count => `${count} 个时间正在等待它。`,
  willWait: '之后的时间将等待它。',
  person: '需要人工处理。',
  trying: 'xcron 仍在尝试，之后会自动追上。',
  create: '请创建或恢复该任务，或把它从依赖中去掉。',
  askOwner: '请联系该任务的负责人。',
  queue: '查看已暂停的队列',
  tryNow: '立即尝试',
};

export const words = language === 'zh' ? chinese : english;
