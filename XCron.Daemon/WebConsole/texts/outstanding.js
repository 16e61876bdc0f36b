// What only dismissals and the strip of days say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  outstanding: 'outstanding',
  dismissTitle: (count = '', what = '') =>
    `Dismiss ${count} ${count === '1' ? 'run' : 'runs'} of ${what}?`,
  one: (time = '') => `xcron stops waiting for a success for ${time}.`,
  until: (time = '') => `xcron stops waiting for a success for all runs up to ${time}.`,
  endsRetries: ' Retries end, but an attempt in progress goes on.',
  neverSent: ' A dismissed run is never sent again, and the later runs go on.',
  neverSentInChain: ' A dismissed run is never sent again.',
  reaches: {
    step: 'Only in this step.',
    run: 'The work was done by hand. Start the next steps.',
    dismiss: 'In every step of the chain. None of them is sent for this time.',
  },
  blocksChain: ' The next steps do not start, and hold back all later runs until you retry or dismiss them.',
  nextStepsOwe: ' The next steps do not start, and are outstanding until you retry or dismiss them.',
  nextStepsNever: ' The next steps will never run for this time.',
  inThisStep: ' in this step.',
  skipTitle: 'Skip what has had no attempt?',
  skipLoss: (what = '') => `${what} will never run for:`,
  upTo: (time = '') => `all runs that have not succeeded, up to ${time}`,
  skip: 'Skip',
  waitsFor: 'Waits for ',
  note: 'Note (optional)',
  dismissed: (count = '') => `Dismissed ${count}`,
  left: (count = '') => `. Still outstanding: ${count}`,
  days: 'Scheduled times',
  noRun: 'This run was never sent.',
  paused: 'This run waits for the resume of its task.',
  mayBeSent: 'This run may have been sent after the backup. If it succeeded, dismiss it before you resume the task.',
  forgotten: 'xcron no longer knows whether this run was sent.',
  coming: 'This run is not due yet.',
  among: 'Skipped together, ',
};

/** @type {typeof english} */
const chinese = {
  outstanding: '逾期',
  dismissTitle: (count, what) => `忽略 ${what} 的 ${count} 次执行？`,
  one: time => `xcron 不再等待 ${time} 的执行成功。`,
  until: time => `xcron 不再等待 ${time} 及更早的执行成功。`,
  endsRetries: '重试随之结束，但正在进行的尝试不会中断。',
  neverSent: '被忽略的时间不会再发送，之后的时间继续执行。',
  neverSentInChain: '被忽略的执行不会再发送。',
  reaches: {
    step: '只忽略这一步。',
    run: '这一步已经手动完成，开始执行后续步骤。',
    dismiss: '忽略任务链的每一步，这个时间的各步都不再发送。',
  },
  blocksChain: '后续步骤不会开始，并会挡住之后的所有执行，直到你重试或忽略它们。',
  nextStepsOwe: '后续步骤不会开始，并会一直逾期，直到你重试或忽略它们。',
  nextStepsNever: '后续步骤不会再为这个计划时间执行。',
  inThisStep: '，仅限这一步。',
  skipTitle: '跳过还没有尝试过的时间？',
  skipLoss: what => `${what} 永远不会执行以下时间：`,
  upTo: time => `${time} 及更早的所有尚未成功的执行`,
  skip: '跳过',
  waitsFor: '正在等待 ',
  note: '备注（可不填）',
  dismissed: count => `已忽略 ${count} 个`,
  left: count => `，仍有 ${count} 个逾期`,
  days: '计划时间',
  noRun: '这次执行没有发送。',
  paused: '这次执行在等待任务恢复。',
  mayBeSent: '这次执行可能在备份之后已经发送。如果它已成功，请在恢复任务之前忽略它。',
  forgotten: 'xcron 已不再保留这次执行是否发送过。',
  coming: '这次执行尚未到期。',
  among: '连续跳过，',
};

export const words = language === 'zh' ? chinese : english;
