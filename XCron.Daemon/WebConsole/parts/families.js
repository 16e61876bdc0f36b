// One-time tasks as one row for each family, so that orders do not hide the periodic tasks.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text, time } from '../core/language.js';
import { redraw } from '../core/router.js';
import { errorOf, linkTo } from './runs.js';

/** @typedef {Answers['listFamilies'] | null} Families */

/** Milliseconds for which a page waits for the families. */
const Patience = 300;

/**
 * The count reads every one-time task, so it can take seconds. The rest of a page goes on meanwhile.
 * @extends {Question<'listFamilies'>}
 */
export class FamilyCount extends Question {
  #open = 0;
  #hasBeenSlow = false;

  /** @param {() => unknown} [counted] Called after each count. */
  constructor(counted = () => {}) {
    super('listFamilies', 2000);
    this.counted = counted;
  }

  /** Whether the first answer takes long. */
  get isOverdue() {
    return this.#hasBeenSlow && this.#open > 0 && !this.isAnswered;
  }

  /**
   * Returns when the answer has come, or has taken too long.
   * @param {'ask' | 'refresh'} how @param {Record<string, any>} parameters
   */
  async count(how, parameters) {
    if (how === 'refresh' && this.#open > 0) return;
    this.#open++;
    const answer = this[how](parameters).then(async () => {
      this.#open--;
      await this.counted();
      redraw();
    });
    await Promise.race([answer, new Promise(resolve => setTimeout(resolve, Patience))]);
    this.#hasBeenSlow = this.#open > 0;
    redraw();
  }
}

export const drawCounting = () => h('li', { key: 'counting', class: 'quiet' }, text.families.counting);

/** Whether rows of families are shorter than rows of tasks. @param {Families} list @param {number} [few] */
export const areMany = (list, few = 1) => Boolean(list?.other_tasks || list?.families.some(one => one.tasks > few));

/** The page with the tasks of a row. @param {{ family?: string, match?: string }} row */
export const tasksOf = ({ family = '', match }) =>
  `/tasks?${match ? 'match' : 'family'}=${encodeURIComponent(match ?? family)}`;

/**
 * Each cause with its count. Empty unless there are several.
 * @param {Pick<Finding, 'causes' | 'other_causes'>} group
 */
export const causesOf = ({ causes = [], other_causes: others }) => causes.length < 2 ? [] : [
  ...causes.map(cause => `${number(cause.count)} × ${errorOf(cause)}`),
  ...others ? [text.others(number(others))] : [],
];

/** @param {Families} list @param {number} rows @param {string} [search] What else the links ask for. */
export function drawFamilies(list, rows, search = '') {
  const families = list?.families ?? [];
  const rest = families.slice(rows).reduce((sum, family) => sum + family.tasks, list?.other_tasks ?? 0);
  return [
    families.slice(0, rows).map(({ family, match, tasks, failing, retrying, next_run_time, task_id, name, ...about }) =>
      h('li', { key: family, class: 'family' },
        task_id ? linkTo({ task_id, name, url: family }) : h('a', {
          class: 'name', title: family, href: tasksOf({ family, match }) + search,
        }, family),
        retrying && h('span', { class: 'status retrying' }, text.now.tasks(number(retrying), text.outcome.retrying)),
        failing > 0 && h('span', { class: 'error' },
          failing < tasks && text.families.failing(number(failing)), causesOf(about).join('; ') || errorOf(about)),
        h('span', { class: 'end' }, time(next_run_time), !task_id && h('small', {}, text.tasks.count(number(tasks)))))),
    rest > 0 && h('li', {},
      h('a', { class: 'quiet', href: `/tasks?type=2${search}` }, text.families.rest(number(rest)))),
  ];
}
