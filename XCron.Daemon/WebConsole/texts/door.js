// What only the page that asks for a key says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  title: 'API key',
  why: 'This cluster requires a key. It is kept until you close this tab, unless you choose to be remembered.',
  key: 'Key',
  remember: 'Remember me on this device',
  open: 'Open',
  wrong: 'This key is not valid.',
  noAnswer: 'The node is not responding. Try again in a moment.',
};

/** @type {typeof english} */
const chinese = {
  title: 'API 密钥',
  why: '访问此集群需要密钥。除非选择记住，密钥只保存在当前标签页，关闭后即清除。',
  key: '密钥',
  remember: '在此设备上记住我',
  open: '进入',
  wrong: '密钥不正确。',
  noAnswer: '节点没有响应，请稍后再试。',
};

export const words = language === 'zh' ? chinese : english;
