// A task by its name: leads to its page, or says what has become of it.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { navigate } from '../core/router.js';
import { GoneTask } from '../parts/gone.js';

/** @param {string} name @returns {import('../core/router.js').Page} */
export function open(name) {
  const task = new Question('queryTask');
  const gone = new GoneTask({ name });
  const address = location.href;
  const isGone = () => task.error !== '' && task.refusal?.reason === 'task_not_found';
  return {
    title: () => name,
    zone: () => gone.zone,
    async refresh() {
      await task.refresh({ name });
      if (isGone()) await gone.refresh();
      if (task.data && location.href === address) {
        await navigate(`/tasks/${task.data.task_id}${location.search}`, 'replaceState');
      }
    },
    draw: () => isGone() ? gone.draw()
      : task.error && h('div', { class: 'nothing' }, h('h1', {}, name), h('p', {}, task.error)),
  };
}
