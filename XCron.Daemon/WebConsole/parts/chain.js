// A chain: the tasks that run one after another, and the state of each step for one scheduled time.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, number, text } from '../core/language.js';
import { words } from '../texts/chain.js';
import { retry } from './on-demand.js';
import { runAt } from './run-list.js';
import { drawLength, drawProgress, drawStatus, errorOf, needsRepair, nameOf, statusOf } from './runs.js';
import { blocksAt, lineTo, stepsAround } from './steps.js';

/** Each step costs two calls with every refresh. */
const MaxSteps = 30;

/** How far back the first step is searched, for its zone. */
const MaxStepsBack = 1000;

/** Finds the steps around a task, and their runs. @extends {Question<'chain'>} */
class Steps extends Question {
  /** @type {Task | undefined} The first step of the chain, also if it is too far away to be shown. */
  head;

  /** @override @param {Record<string, any>} parameters */
  async *answers({ id, chosen }) {
    const { steps, isCut } = await stepsAround(id, MaxSteps);
    const isHeadShown = !steps[0].predecessor;
    if (isHeadShown || !this.head) this.head = (await lineTo(steps[0], MaxStepsBack))[0];
    const ends = steps.filter((step, place) => place === 0 || step.task_id === id);

    /** @type {Answers['listRuns'][]} */
    const lists = await Promise.all(ends.map(({ task_id }) => get('listRuns', { task_id })));
    const known = lists.flatMap(({ runs }) => runs.map(run => run.scheduled_time));
    const times = [...new Set(chosen ? [chosen, ...known] : known)].sort((one, other) => other - one);
    const time = chosen ?? times[0];

    /** @param {Task} task @returns {Promise<Step>} */
    const stepOf = async task => {
      const [found, ...followers] = await Promise.all([
        time && runAt(task.task_id, time, task.watched),
        ...steps.slice(1).filter(step => step.predecessor === task.task_id).map(stepOf),
      ]);
      return { task, run: found?.run, isForgotten: Boolean(found?.isForgotten), followers };
    };
    yield { first: await stepOf(steps[0]), time, times, isCut };
  }
}

/** @param {string} id The task whose page shows the chain. @param {import('../pages/task.js').View} view */
export function openChain(id, view) {
  const steps = new Steps('chain', 800);
  const timeZone = () => steps.head?.timezone;

  /** The page stays at this time, so that the reader sees the chain go on. @param {Task} task @param {Run} run */
  const retryStep = (task, run) => {
    view.choose(run.scheduled_time);
    return view.after(retry({ ...task, chainZone: timeZone() }, run));
  };

  /**
   * A single follower continues the list. Several followers each begin an indented list.
   * @param {Step} step @param {Step} [before] @returns {import('../core/elements.js').Content}
   */
  const drawSteps = (step, before) => {
    const { task, run, followers } = step;
    const condition = task.format.match(/^\s*@after\s+\S+\s+(fails|ends)/i)?.[1].toLowerCase();
    const isUnneeded = condition === 'fails' && before?.run?.status === 'ok';

    // The page shows the errors and the buttons of its own task elsewhere.
    const isOther = task.task_id !== id;
    return [
      h('li', { key: task.task_id, class: `step ${run ? statusOf(run) : ''}` },
        h('a', {
          class: 'name', href: `/tasks/${task.task_id}${view.chosen ? `?at=${view.chosen}` : ''}`,
          'aria-current': task.task_id === id && 'step',
        }, nameOf(task)),
        before && condition && h('small', {}, words[condition === 'fails' ? 'fails' : 'ends'](nameOf(before.task))),
        h('span', { class: 'end' },
          task.paused && drawStatus('paused'),
          run && blocksAt(task, steps.data?.time ?? '') && h('span', { class: 'error' }, words.blocks),
          run ? [drawProgress(run), h('small', { class: 'wide-only' }, drawLength(run)), drawStatus(statusOf(run))]
            : h('span', { class: 'quiet' },
              step.isForgotten ? words.forgotten : isUnneeded ? words.unneeded : words.notStarted),
          isOther && may.operate && run && needsRepair(run) && run.status !== 'skipped'
            && h('button', { onclick: () => retryStep(task, run) }, text.action.retry)),
        isOther && run?.error && h('p', { class: run.status === 'skipped' ? 'quiet' : 'error' },
          Number(run.missed) > 1 && text.runs.missed(number(Number(run.missed))), errorOf(run))),
      followers.length === 1 ? drawSteps(followers[0], step) : followers.map(follower =>
        h('li', { key: `branch ${follower.task.task_id}`, class: 'branch' }, h('ol', {}, drawSteps(follower, step)))),
    ];
  };

  return {
    /** @param {'ask' | 'refresh'} how */
    load: how => steps[how]({ id, chosen: view.chosen }),

    timeZone,

    draw: () => h('section', { key: 'chain', class: 'chain' },
      h('header', {},
        h('h2', {}, words.title),
        steps.data?.time && h('select', {
          'aria-label': words.time, onchange: (/** @type {any} */ event) => view.choose(event.target.value),
          value: steps.data.time,
        }, steps.data.times.map(value =>
          h('option', { key: value, value }, dateAndClock(Number(value)))))),
      steps.error && h('p', { class: 'error' }, steps.error),
      steps.data && h('ol', {}, drawSteps(steps.data.first)),
      steps.data?.isCut && h('p', { class: 'quiet' }, words.cut)),
  };
}
