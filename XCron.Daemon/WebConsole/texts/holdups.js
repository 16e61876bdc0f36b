// The buttons beside a run that blocks others. They are loaded with that part.

import { language } from '../core/language.js';

const english = {
  queue: 'Open the paused queue',
  tryNow: 'Try now',
};

/** @type {typeof english} */
const chinese = {
  queue: '查看已暂停的队列',
  tryNow: '立即尝试',
};

export const words = language === 'zh' ? chinese : english;
