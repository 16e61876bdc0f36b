// What only retries and repetitions say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  retryTitle: (what = '') => `Retry a run of ${what}?`,
  tryNowTitle: (what = '') => `Try ${what} now?`,
  retry: (time = '') => `This sends 1 run again, for ${time}. `
    + 'It keeps its run id, so a service that checks the id does not repeat what it has done. '
    + 'It has the settings that the task has now, such as its headers.',
  newUrl: ' It goes to the current URL of the task, which has changed since.',
  ownBody: ' It has its own body again, not that of the task.',
  makeUpTitle: (what = '') => `Send a skipped run of ${what}?`,
  onlyFirst: (count = '') => ` That is only the first of these ${count} runs.`,
  withNewId: 'Run with a new id…',
  againTitle: (what = '') => `Repeat a run of ${what}?`,
  start: (time = '') => `This starts 1 run for ${time}.`,
  existing: 'Nothing was sent: this time already has a newer run or attempt',
};

/** @type {typeof english} */
const chinese = {
  retryTitle: what => `重试 ${what}？`,
  tryNowTitle: what => `立即尝试 ${what}？`,
  retry: time => `将再次发送 1 次执行，计划时间为 ${time}。执行 ID 不变，按 ID 去重的服务不会重做已完成的部分。`
    + '它使用任务现在的设置，例如请求头。',
  newUrl: '任务的 URL 已经改过，这次会发往现在的 URL。',
  ownBody: '它仍使用自己单独的请求体，而不是任务的请求体。',
  makeUpTitle: what => `发送 ${what} 被跳过的执行？`,
  onlyFirst: count => `这只是 ${count} 次中的第一次。`,
  withNewId: '用新的 ID 执行…',
  againTitle: what => `重新执行 ${what}？`,
  start: time => `将开始 1 次执行，计划时间为 ${time}。`,
  existing: '没有发送：该时间已有更新的执行或尝试',
};

export const words = language === 'zh' ? chinese : english;
