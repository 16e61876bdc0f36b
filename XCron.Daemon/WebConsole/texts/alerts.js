// What only the page Alerts says.

import { language } from '../core/language.js';

const english = {
  what: 'One message when a problem begins, and one when it is over.',
  addresses: 'Recipients',
  nobody: 'Nobody is told when something fails: there are no recipients.',
  setUp: 'Add them to the configuration of every node',
  test: 'Send a test',
  goesOn: 'Open problems',
  nothing: 'None.',
  unknown: 'Waiting for the node to answer…',
  messages: 'Latest messages',
  outcome: { running: 'sending', ok: 'delivered', failed: 'failed' },
};

/** @type {typeof english} */
const chinese = {
  what: '事件开始时通知一次，恢复正常时再通知一次。',
  addresses: '发往',
  nobody: '还没有接收者：出现问题时无人会收到通知。',
  setUp: '在每个节点的配置中添加',
  test: '发送测试',
  goesOn: '正在发生',
  nothing: '一切正常。',
  unknown: '正在等待节点应答…',
  messages: '最近的消息',
  outcome: { running: '发送中', ok: '已送达', failed: '失败' },
};

export const words = language === 'zh' ? chinese : english;
