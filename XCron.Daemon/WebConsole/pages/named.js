// A task by its name: leads to its page, or says what has become of it.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { text } from '../core/language.js';
import { navigate } from '../core/router.js';
import { PastRuns } from '../parts/history.js';

/** @param {string} name @returns {import('../core/router.js').Page} */
export function open(name) {
  const task = new Question('queryTask');
  const past = new PastRuns();
  const address = location.href;
  return {
    title: () => name,
    async refresh() {
      await task.refresh({ name });
      if (task.error) await past.refresh({ name });
      if (task.data && location.href === address) {
        await navigate(`/tasks/${task.data.task_id}${location.search}`, 'replaceState');
      }
    },
    draw: () => task.error && [h('div', { class: 'nothing' },
      h('h1', {}, name),
      h('p', {}, task.error),
      h('a', { class: 'link', href: `/changes?name=${encodeURIComponent(name)}` }, text.changes.ofIt)),
    past.drawFound()],
  };
}
