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
  succeeded: 'This run succeeded, so its work would be done twice.',
  twice: 'The service cannot recognise a run with a new id, so work can be done twice.',
  retryAllTitle: (count = '') => count === '1' ? 'Retry 1 run?' : `Retry ${count} runs?`,
  retryAll: 'The oldest goes first. Each keeps its run id. Runs that were retried or dismissed are left out.',
  againAllTitle: (count = '') => count === '1' ? 'Repeat 1 run?' : `Repeat ${count} runs?`,
  againAll: 'Each one keeps its scheduled time. Runs that were already repeated are left out.',
  existing: 'Nothing was sent: this time already has a newer run or attempt',
  retrying: (count = '') => count === '1' ? 'Retrying 1 run' : `Retrying ${count} runs`,
  repeating: (count = '') => count === '1' ? 'Repeating 1 run' : `Repeating ${count} runs`,
  notNeeded: (count = '') => `${count} no longer needed it`,
  refused: (count = '') => `${count} refused`,
  dismissed: 'This run was dismissed, so its work may have been done in another way.',
  nothing: 'No time needs a retry',
  held: 'Left out',
  inDoubt: (count = '') => `Left out: ${count}. The work may be done, and the task allows only one attempt. `
    + 'Ask the service, and then retry or dismiss each time by itself.',
  doubted: (count = '') => `A person or another run may have done the work of ${count} of them.`,
  late: (count = '') => `The deadline has passed for ${count} of them.`,
  noRoom: 'A task has had no room for more open runs for 10 minutes. The other runs were not started.',
  waiting: 'A task has no room for more open runs. Keep this tab open until all runs have started.',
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
  succeeded: '这次执行已经成功，同一件事会做两遍。',
  twice: '服务无法识别使用新 ID 的执行，同一件事可能会做两遍。',
  retryAllTitle: count => `重试这 ${count} 次？`,
  retryAll: '从最早的开始，执行 ID 不变。已经重试或忽略的不会再发送。',
  againAllTitle: count => `重新执行这 ${count} 次？`,
  againAll: '每一次都使用它原来的计划时间。已经重新执行过的不会再发送。',
  existing: '没有发送：该时间已有更新的执行或尝试',
  retrying: count => `正在重试 ${count} 次执行`,
  repeating: count => `正在重新执行 ${count} 次`,
  notNeeded: count => `${count} 次已不再需要`,
  refused: count => `${count} 次被拒绝`,
  dismissed: '这次执行已被忽略，它的工作可能已经通过其他方式完成。',
  nothing: '没有需要重试的时间',
  held: '暂不发送',
  inDoubt: count => `有 ${count} 次暂不发送：工作可能已经完成，而任务只允许尝试一次。请先到业务侧核实，再逐个重试或忽略。`,
  doubted: count => `其中 ${count} 次的工作可能已由人工或其他执行完成。`,
  late: count => `其中 ${count} 次已过最晚开始时间。`,
  noRoom: '有任务的未结束执行已连续 10 分钟达到上限，其余执行没有开始。',
  waiting: '有任务的未结束执行已达上限。全部开始之前，请不要关闭此标签页。',
};

export const words = language === 'zh' ? chinese : english;
