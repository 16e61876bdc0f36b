// What only the door and the sign-in say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  title: 'API key',
  why: 'This cluster requires a key. It is kept until you close this tab, unless you choose to be remembered.',
  key: 'Key',
  remember: 'Remember me on this device',
  open: 'Open',
  wrong: 'This key is not valid.',
  noAnswer: 'The node is not responding. Try again in a moment.',
  signInTitle: 'Sign in to xcron',
  signIn: 'Sign in',
  useKey: 'Use an API key',
  expired: 'Your sign-in has expired',
  nothingLost: 'Sign in again in a new window. This page stays as it is, with all that you have entered.',
  signInAgain: 'Sign in again',
  closeWindow: 'You can close this window.',
  noWindow: 'The browser has blocked the window. Allow pop-ups for this site, and try again.',
  needsHttps: 'To sign in, open the console with https.',
  noProvider: 'This node cannot reach the sign-in provider. Its log says why. Try again later, or use an API key.',
  tooLong: (size = 0) => `Your token has ${size} KB, which is more than the node or its proxy takes. `
    + 'Ask your administrator to put only the groups for xcron into it.',
  notOurs: 'This sign-in was not started here. Try again.',
  refused: (why = '') => `The provider has refused the sign-in: ${why}`,
  noToken: (origin = '') => `The provider sent no token. It may be down, or may not allow the web origin ${origin}.`,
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
  signInTitle: '登录 xcron',
  signIn: '登录',
  useKey: '使用 API 密钥',
  expired: '登录已过期',
  nothingLost: '请在新窗口中重新登录。本页和已填写的内容都会保留。',
  signInAgain: '重新登录',
  closeWindow: '可以关闭此窗口了。',
  noWindow: '浏览器拦截了新窗口。请允许本站弹出窗口，然后重试。',
  needsHttps: '请通过 https 打开控制台后再登录。',
  noProvider: '此节点无法访问登录服务，原因见它的日志。请稍后再试，或使用 API 密钥。',
  tooLong: size => `你的令牌有 ${size} KB，超过了节点或代理的上限。请让管理员只把 xcron 需要的组放入令牌。`,
  notOurs: '这次登录不是从本页发起的，请重试。',
  refused: why => `登录服务拒绝了登录：${why}`,
  noToken: origin => `登录服务没有返回令牌。它可能已宕机，或者不允许来源 ${origin}。`,
};

export const words = language === 'zh' ? chinese : english;
