// What only a task's form says. It is loaded with the page.

import { language } from '../core/language.js';

const english = {
  title: 'New task',
  change: 'Edit task',
  when: 'When it runs',
  kinds: { repeating: 'Repeating', after: 'After another task', once: 'Once' },
  outcomes: { '': 'succeeds', fails: 'fails', ends: 'succeeds or fails' },
  schedules: {
    '*/5 * * * *': 'Every 5 minutes',
    '0 * * * *': 'Hourly',
    '0 8 * * *': 'Daily at 8',
    '30 8 * * mon-fri': 'Weekdays at 8:30',
    '0 9 1 * *': 'Monthly',
    '0 9 L * *': 'Last day of the month',
    '@delay 10s': '10 s after each run',
  },
  noCalendar: 'None',
  daysOff: { skip: 'Skip the run', next: 'Next working day', previous: 'Previous working day' },
  changedRuns: 'Runs on days off',
  ambiguous: 'Schedulers read this expression in different ways. Which do you mean?',
  /** @type {Record<string, string>} */
  dialects: { quartz: 'Quartz, xxl-job', spring: 'Spring', aws: 'AWS' },
  sends: 'What is sent',
  bodies: { body: 'JSON', text: 'Text' },
  watch: 'Alert if it is not done in time',
  mustSucceed: { false: 'Each scheduled time', true: 'Only the latest' },
  success: 'Long jobs and the expected response',
  starts: { false: 'Active', true: 'Paused' },
  test: 'Send once as a test',
  more: 'More options',
  misfires: { fire_once: 'Run once', skip: 'Skip them', fire_all: 'Run each of them' },
  overlaps: { queue: 'Wait until it ends', skip: 'Skip the new one', allow: 'Run both' },
  alerts: { true: 'Send an alert', false: 'Send no alert' },
  request: 'The same with the API',
  create: 'Create task',
};

/** @type {typeof english} */
const chinese = {
  title: '新建任务',
  change: '编辑任务',
  when: '何时执行',
  kinds: { repeating: '周期执行', after: '在另一任务之后', once: '执行一次' },
  outcomes: { '': '成功时', fails: '失败时', ends: '结束时，无论成败' },
  schedules: {
    '*/5 * * * *': '每 5 分钟',
    '0 * * * *': '每小时',
    '0 8 * * *': '每天 8 点',
    '30 8 * * mon-fri': '周一至周五 8:30',
    '0 9 1 * *': '每月',
    '0 9 L * *': '每月最后一天',
    '@delay 10s': '每次结束 10 秒后',
  },
  noCalendar: '不使用',
  daysOff: { skip: '跳过', next: '顺延到下一个工作日', previous: '提前到上一个工作日' },
  changedRuns: '遇到休息日的执行',
  ambiguous: '不同的调度器对这个表达式有不同的理解。你指的是哪一种？',
  dialects: { quartz: 'Quartz、xxl-job', spring: 'Spring', aws: 'AWS' },
  sends: '发送的内容',
  bodies: { body: 'JSON', text: '文本' },
  watch: '未按时完成时告警',
  mustSucceed: { false: '每个计划时间', true: '只需最近一次' },
  success: '长任务与预期的响应',
  starts: { false: '启用', true: '暂停' },
  test: '发送一次测试',
  more: '更多选项',
  misfires: { fire_once: '只补跑一次', skip: '跳过', fire_all: '全部补跑' },
  overlaps: { queue: '等它结束再执行', skip: '跳过新的一次', allow: '同时执行' },
  alerts: { true: '发送告警', false: '不发送告警' },
  request: '用 API 做同样的事',
  create: '创建任务',
};

export const words = language === 'zh' ? chinese : english;
