// Retries, dismisses or resumes a whole family. The node finds the tasks; this shows its dry run, asks, and reports.

import { post } from '../core/api.js';
import { number } from '../core/language.js';
import { askFirst, say } from '../core/notices.js';
import { words } from '../texts/family-actions.js';
import { chunks, firstOf } from './actions.js';
import { causesOf } from './families.js';
import { nameOf } from './runs.js';

const TasksInOneCall = 1000;

/** @param {'retry' | 'dismiss' | 'resume'} action @param {ActionFilter} filter @param {Finding} found */
export async function askAndChange(action, filter, found) {
  const { title, loss, button, done } = words[action];

  // A dismissal and a resume reach only what was shown. A retry is one call, which goes on without the page.
  /** @type {Answers['changeTasks']} */
  const plan = await post('changeTasks', { action, ...filter, dry_run: true, list_ids: action !== 'retry' });
  const warning = plan.warnings?.join(' ');
  if (plan.changed === 0) return say(warning || words.nothing, { kind: 'warning' });

  const names = plan.tasks.map(task => [nameOf(task), task.error].filter(Boolean).join(' · '));
  const { choice, note } = await askFirst({
    title: title(number(plan.runs ?? plan.changed)),
    loss,
    lines: [...causesOf(found), ...firstOf(names, plan.changed)],
    warning,
    note: action === 'dismiss' ? words.note : undefined,
    action: button,
    isSafe: action !== 'dismiss' && !warning,
  });
  if (choice !== 'yes') return;

  let count = 0;
  const lists = plan.task_ids && chunks(plan.task_ids, TasksInOneCall);
  for (const tasks of lists?.map(task_ids => ({ task_ids })) ?? [filter]) {
    /** @type {Answers['changeTasks']} */
    const answer = await post('changeTasks', { action, ...tasks, note: note || undefined });
    count += answer.runs ?? answer.changed;
    const news = [
      ...answer.warnings?.filter(one => !plan.warnings?.includes(one)) ?? [],
      ...answer.errors.map(task => `${nameOf(task)}: ${task.message}`),
    ];
    if (news.length > 0) say(firstOf(news).join(' '), { kind: 'warning' });
  }
  say(done(number(count)));
}
