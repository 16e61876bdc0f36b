// What only the page of a task that does not exist says. It is loaded with it.

import { language } from '../core/language.js';

const english = {
  gone: 'This task no longer exists.',
  missing: 'There is no such task.',
  deleted: 'Deleted',
  deletedBy: (who = '') => `Deleted by ${who}`,
  renamed: 'It was renamed to ',
  finished: 'It had finished, and xcron does not know who removed it',
  whyFinished: 'xcron removes a finished one-time task by itself, by default after a day. Somebody may have deleted '
    + 'it earlier, but xcron does not always record that once a task has finished.',
  suspects: 'It may have been among these deletes. The journal does not list their tasks.',
  audit: 'If the nodes have [log] audit = true, their logs have every delete.',
  noDelete: 'xcron has no record of a delete',
  whyNoDelete: 'The task may have reached its end, after which xcron removes it. An apply or a restore may have '
    + 'removed it, or the journal has dropped the entry.',
  unknown: 'xcron has found no record of it',
  whyUnknown: 'The name or id may be wrong, or the task has been gone for longer than xcron remembers.',
  search: 'Search the tasks',
  completeSince: 'The history is complete only from ',
  incomplete: 'The history is incomplete.',
  journal: 'In the journal',
  definition: 'What it was',
  target: 'URL',
  schedule: 'Schedule',
  keptTitle: 'What xcron keeps of a task',
  kept: [
    'The history has the times and results of its runs, by default for 30 days. The journal has who changed or '
      + 'deleted a repeating task.',
    'Neither has responses, logs or the values of headers.',
  ],
  manual: 'About the history and the journal',
  manualPath: '/manual/docs/operate/history.md',
};

/** @type {typeof english} */
const chinese = {
  gone: '这个任务已不存在。',
  missing: '没有这个任务。',
  deleted: '已删除',
  deletedBy: who => `由 ${who} 删除`,
  renamed: '它已改名为 ',
  finished: '它已结束，xcron 不知道是谁移除了它',
  whyFinished: 'xcron 会自动移除已结束的一次性任务，默认在一天之后。也可能有人提前删除了它，但任务结束后的删除不一定有记录。',
  suspects: '它可能在以下删除之中。变更记录不列出其中的各个任务。',
  audit: '如果节点设置了 [log] audit = true，节点的日志中有每一次删除。',
  noDelete: 'xcron 没有删除它的记录',
  whyNoDelete: '任务可能已到期结束，随后被 xcron 移除；也可能被 apply 或恢复备份移除，或者变更记录已不再保留这条记录。',
  unknown: 'xcron 没有找到它的记录',
  whyUnknown: '名称或 ID 可能有误，或者任务消失的时间已超过 xcron 的保留期限。',
  search: '搜索任务',
  completeSince: '历史记录仅从此时起完整：',
  incomplete: '历史记录不完整。',
  journal: '变更记录',
  definition: '任务信息',
  target: 'URL',
  schedule: '调度',
  keptTitle: 'xcron 保留任务的哪些信息',
  kept: [
    '历史记录保留各次执行的时间和结果，默认 30 天。变更记录记录谁修改或删除了周期任务。',
    '两者都不保留响应、执行日志和请求头的值。',
  ],
  manual: '了解历史记录和变更记录',
  manualPath: '/manual/docs/zh/operate/history.md',
};

export const words = language === 'zh' ? chinese : english;
