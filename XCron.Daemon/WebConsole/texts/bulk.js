// What only the actions for many tasks say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  runs: (count = '') => count === '1' ? '1 run' : `${count} runs`,
  tasks: (count = '') => count === '1' ? '1 task' : `${count} tasks`,
  retry: {
    title: (what = '') => `Retry ${what}?`,
    loss: 'Each keeps its run id. A run that fails while you read this is not among them.',
    button: 'Retry',
    done: (what = '') => `Retrying ${what}`,
  },
  dismiss: {
    title: (what = '') => `Dismiss ${what}?`,
    loss: 'They no longer count as problems, and nothing is sent. Dismiss only work that is done or not needed.',
    button: 'Dismiss',
    done: (what = '') => `Dismissed ${what}`,
  },
  pause: {
    title: (what = '') => `Pause ${what}?`,
    loss: 'No new runs start until somebody resumes them. An attempt in progress goes on.',
    button: 'Pause',
    done: (what = '') => `Paused ${what}`,
  },
  resume: {
    title: (what = '') => `Resume ${what}?`,
    loss: 'Those that are due are sent now.',
    button: 'Resume',
    done: (what = '') => `Resumed ${what}`,
  },
  delete: {
    title: (what = '') => `Delete ${what}?`,
    loss: 'No further runs start, and callbacks that were already sent are not recalled. '
      + 'Past runs stay in the history for as long as it is kept, by default 30 days, without responses and logs.',
    button: 'Delete',
    done: (what = '') => `Deleted ${what}`,
  },
  repeat: {
    title: (what = '') => `Repeat ${what}?`,
    loss: 'Each one keeps its scheduled time. Runs that were already repeated are left out.',
    twice: 'The service cannot recognise a run with a new id, so work can be done twice.',
    done: (what = '') => `Repeating ${what}`,
  },
  withNewId: 'Run with a new id…',
  leftOut: 'Left out',
  choosePauses: ' The tasks have different pauses. Choose those that end.',
  tickDone: 'Tick the runs that have succeeded since the backup. They are dismissed, and not sent again.',
  pausedBy: (who = '') => `paused by ${who}`,
  until: (time = '') => `until ${time}`,
  note: 'Note (optional)',
  nothing: 'Nothing is left to change.',
  tooMany: 'These are too many for one action. Narrow the search, or use the command line with --yes.',
  working: 'The node is at work. It goes on if you close this page.',
  progress: (count = '', total = '') => `${count} of ${total} tasks.`,
  checked: (count = '') => `Tasks checked so far: ${count}`,
  fewer: (count = '') => `${count} fewer than planned`,
  starting: (count = '') => `Runs that start now: ${count}`,
  refused: (what = '', why = '') => `Not changed: ${what}: ${why}`,
};

/** @type {typeof english} */
const chinese = {
  runs: count => `${count} 次执行`,
  tasks: count => `${count} 个任务`,
  retry: {
    title: what => `重试这 ${what}？`,
    loss: '执行 ID 不变。此对话框打开之后才失败的执行不包括在内。',
    button: '重试',
    done: what => `正在重试 ${what}`,
  },
  dismiss: {
    title: what => `忽略这 ${what}？`,
    loss: '它们不再算作问题，也不会发送。请只忽略已经完成或不再需要的工作。',
    button: '忽略',
    done: what => `已忽略 ${what}`,
  },
  pause: {
    title: what => `暂停 ${what}？`,
    loss: '恢复之前不会开始新的执行。正在进行的尝试会继续。',
    button: '暂停',
    done: what => `已暂停 ${what}`,
  },
  resume: {
    title: what => `恢复 ${what}？`,
    loss: '其中已到期的会立即发送。',
    button: '恢复',
    done: what => `已恢复 ${what}`,
  },
  delete: {
    title: what => `删除 ${what}？`,
    loss: '不会再有新的执行，已经发出的回调无法撤回。过去的执行在保留期内（默认 30 天）仍在历史记录中，但不含响应和日志。',
    button: '删除',
    done: what => `已删除 ${what}`,
  },
  repeat: {
    title: what => `重新执行这 ${what}？`,
    loss: '每一次都使用它原来的计划时间。已经重新执行过的不会再发送。',
    twice: '服务无法识别使用新 ID 的执行，同一件事可能会做两遍。',
    done: what => `正在重新执行 ${what}`,
  },
  withNewId: '用新的 ID 执行…',
  leftOut: '暂不发送',
  choosePauses: '这些任务的暂停各不相同，请选择要结束哪些。',
  tickDone: '请勾选备份之后已经成功的执行。它们会被忽略，不再发送。',
  pausedBy: who => `由 ${who} 暂停`,
  until: time => `至 ${time}`,
  note: '备注（可不填）',
  nothing: '没有需要处理的任务。',
  tooMany: '数量太多，无法一次处理。请缩小搜索范围，或在命令行加上 --yes。',
  working: '节点正在处理。关闭此页面后它也会继续。',
  progress: (count, total) => `已处理 ${count} 个任务，共 ${total} 个。`,
  checked: count => `已检查 ${count} 个任务`,
  fewer: count => `比计划少 ${count} 次`,
  starting: count => `${count} 次执行立即开始`,
  refused: (what, why) => `未处理 ${what}：${why}`,
};

export const words = language === 'zh' ? chinese : english;
