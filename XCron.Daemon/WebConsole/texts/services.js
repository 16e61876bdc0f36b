// What only the page Services says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  scope: 'What xcron calls. Errors and times are those of the last hour, or of the latest 10,000 runs.',
  none: 'xcron has not called anything yet.',
  endpoint: 'Endpoint',
  state: 'State',
  figures: ['Runs waiting', 'Per minute', 'Errors', 'Median', '99% within', 'Last request'],
  share: (failed = '', all = '') => `${failed} of ${all}`,
  states: { healthy: 'healthy', failing: 'failing', backing_off: 'backing off', catching_up: 'catching up' },
};

/** @type {typeof english} */
const chinese = {
  scope: 'xcron 调用的服务。错误和耗时按最近一小时统计，最多 10,000 次执行。',
  none: 'xcron 还没有调用过任何服务。',
  endpoint: '端点',
  state: '状态',
  figures: ['等待的执行', '每分钟请求', '错误', '耗时中位数', 'P99 耗时', '最近请求'],
  share: (failed, all) => `${failed} / ${all}`,
  states: { healthy: '正常', failing: '正在失败', backing_off: '退避中', catching_up: '补发中' },
};

export const words = language === 'zh' ? chinese : english;
