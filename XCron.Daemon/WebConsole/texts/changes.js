// What only the changes and the pauses of tasks say. It is loaded with them.

import { language } from '../core/language.js';

const english = {
  /** @type {Record<string, string>} */
  actions: {
    create: 'created',
    update: 'edited',
    pause: 'paused',
    resume: 'resumed',
    delete: 'deleted',
    run: 'started',
    retry: 'retried',
    cancel: 'cancelled',
    dismiss: 'dismissed',
    restore: 'restored',
    apply: 'applied',
    backfill: 'backfilled',
  },
  by: (who = '') => `by ${who}`,
  among: (count = '') => `one of ${count} tasks`,
  scheduled: 'scheduled for ',
  until: 'all runs up to ',
  none: 'none',
  hidden: 'changed; the value is hidden',
  more: 'Show earlier changes',
  note: (note = '') => `“${note}”`,
  paused: 'Paused',
  ends: 'ends ',
  pausedBy: (who = '') => `Paused by ${who}`,
  restore: 'Paused by a restore',
  http_410: 'Paused because its service responded with 410',
  pauseTitle: (what = '') => `Pause ${what}?`,
  othersSee: 'Others will see who paused it, when and why.',
  takenOver: ' It stays paused when the other restored tasks are resumed.',
  why: 'Why (optional)',
};

/** @type {typeof english} */
const chinese = {
  actions: {
    create: '创建',
    update: '修改',
    pause: '暂停',
    resume: '恢复',
    delete: '删除',
    run: '手动执行',
    retry: '重试',
    cancel: '取消',
    dismiss: '忽略',
    restore: '从备份恢复',
    apply: '批量变更',
    backfill: '补跑',
  },
  by: who => `操作者 ${who}`,
  among: count => `共 ${count} 个任务`,
  scheduled: '计划时间 ',
  until: '计划时间截至 ',
  none: '无',
  hidden: '已修改，值不显示',
  more: '显示更早的变更',
  note: note => `“${note}”`,
  paused: '已暂停',
  ends: '自动恢复 ',
  pausedBy: who => `由 ${who} 暂停`,
  restore: '从备份恢复时暂停',
  http_410: '服务返回 410，已自动暂停',
  pauseTitle: what => `暂停 ${what}？`,
  othersSee: '其他人会看到暂停的人、时间和原因。',
  takenOver: '其他因恢复备份而暂停的任务继续执行时，它仍保持暂停。',
  why: '原因（可不填）',
};

export const words = language === 'zh' ? chinese : english;
