// A task: what it calls, how its runs went, when it runs next, and what can be done about it.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { number, text } from '../core/language.js';
import { holdStill, navigate, redraw, release } from '../core/router.js';
import { cancel, resumeQueue, zoneOf } from '../parts/actions.js';
import { drawRetryAll, openAttention } from '../parts/attention.js';
import { drawAdvice } from '../parts/findings.js';
import { backfill, openHistory, retry, runAgain } from '../parts/on-demand.js';
import { drawAction, drawNextStep } from '../parts/remedies.js';
import { drawDurations, drawJobs, drawRunButton, drawRuns, Runs } from '../parts/run-list.js';
import { nameOf, needsRepair } from '../parts/runs.js';
import { drawHeader } from '../parts/task-header.js';

const Repeating = 1;
const PageSize = 100;
const MinRunsInChart = 3;

/** A shorter number in the address is more likely a name. */
const MinIdDigits = 15;

const UnixSeconds = /^\d{1,11}(\.\d{1,3})?$/;

/**
 * @typedef {object} View What the parts of the page share.
 * @property {string | null} chosen The scheduled time that the reader looks at. It is `at` in the address.
 * @property {(time: string | null) => void} choose
 * @property {(action: Promise<unknown>) => Promise<void>} after Shows the result of an action when it has ended.
 */

/** @typedef {'ask' | 'refresh'} How */

/** @param {string} id @returns {import('../core/router.js').Page} */
export const open = id => new TaskPage(id);

/** @param {Task} task */
const isInChain = task => Boolean(task.predecessor || task.followers);

/** @param {Task} task */
const hasGrid = task => isInChain(task) || Boolean(task.in_order);

/** The page does without a part that it cannot load. */
const ignore = () => undefined;

class TaskPage {
  isLoaded = false;
  #id;
  #question = new Question('queryTask');
  #runs = new Runs('listRuns', 5000);
  #queues = new Question('listQueues', 800);
  #limit = PageSize;

  /** @type {View} */
  #view = {
    chosen: new URLSearchParams(location.search).get('at')?.match(UnixSeconds)?.[0] ?? null,
    choose: time => {
      this.#view.chosen = time;
      history.replaceState(null, '', time ? `?at=${time}` : location.pathname);
      redraw();
      this.#loadParts('ask');
    },
    after: async action => {
      await action;
      await this.refresh('ask');
      ['runs', 'chart', 'changes', 'attention', 'problems'].forEach(release);
      redraw();
    },
  };

  #attention = openAttention(this.#view);

  /** @type {import('../parts/task-details.js').Details | undefined} */
  #details;
  /** @type {ReturnType<typeof import('../parts/chain.js').openChain> | undefined} */
  #chain;
  /** @type {ReturnType<typeof import('../parts/days.js').openDays> | undefined} */
  #days;
  /** @type {typeof import('../parts/changes.js') | undefined} */
  #changesPart;
  /** @type {ReturnType<typeof import('../parts/changes.js').openChanges> | undefined} */
  #changes;
  /** @type {import('../parts/grid.js').Grid | undefined} */
  #grid;
  /** @type {import('../parts/gone.js').GoneTask | undefined} */
  #gone;
  /** @type {import('../parts/on-demand.js').PastRuns} Once the reader asks for older runs. */
  #past;

  /** @param {string} id */
  constructor(id) {
    this.#id = id;
  }

  get #task() {
    return this.#question.data && { ...this.#question.data, chainZone: this.#chain?.timeZone() };
  }

  get #isGone() {
    return this.#question.error !== '' && this.#question.refusal?.reason === 'task_not_found';
  }

  /** The reports of workers are no events. */
  get isPolled() {
    const task = this.#question.data;
    return task !== null && (Boolean(task.current_run) || hasGrid(task));
  }

  hasDraft() {
    return Boolean(this.#details?.hasDraft);
  }

  title() {
    return this.#gone?.name ?? nameOf(this.#task ?? { task_id: this.#id });
  }

  zone() {
    const task = this.#task;
    return task?.type === Repeating ? zoneOf(task) : this.#gone?.zone;
  }

  /** @param {How} [usually] How to ask if the task is as it was. */
  async refresh(usually = 'refresh') {
    const task_id = this.#id;
    const before = JSON.stringify(this.#question.data);
    await this.#question.refresh({ task_id });
    if (this.#isGone) {
      await this.#loadGone();
      return;
    }
    const task = this.#question.data;
    const how = JSON.stringify(task) === before && task?.state !== 'running' ? usually : 'ask';
    await Promise.all([
      this.#loadParts(usually),
      this.#loadChanges(how),
      task?.queue && this.#queues[usually](),
      this.#past && this.#loadPast(),
      this.#runs[how]({ task_id, limit: this.#limit }),
      import('../parts/task-details.js').then(part => (this.#details ??= new part.Details()).load(task, how), ignore),
    ]);
  }

  /** The number can also be the name of a task. */
  async #loadGone() {
    const [id, address] = [this.#id, location.href];
    const isName = id.length < MinIdDigits;
    const named = (isName || !this.#gone) && await get('queryTask', { name: id }).catch(ignore);
    if (named && location.href === address) {
      return navigate(`/tasks/${named.task_id}${location.search}`, 'replaceState');
    }
    return import('../parts/gone.js')
      .then(part => (this.#gone ??= new part.GoneTask(isName ? { name: id } : { task_id: id })).refresh(), ignore);
  }

  /** These parts are loaded only for the tasks that have them. @param {How} how */
  async #loadParts(how) {
    const [id, task, view] = [this.#id, this.#question.data, this.#view];
    if (!task) return;
    await Promise.all([
      this.#attention.load(task, how),
      hasGrid(task) && import('../parts/grid.js').then(part => (this.#grid ??= new part.Grid())[how]({ id }), ignore),
      isInChain(task) && import('../parts/chain.js')
        .then(part => (this.#chain ??= part.openChain(id, view)).load(how), ignore),
      (task.watched || view.chosen) && import('../parts/days.js')
        .then(part => (this.#days ??= part.openDays(view)).load(task, how), ignore),
    ]);
  }

  /** A one-time task has no changes of its own, but can be paused. @param {How} how */
  async #loadChanges(how) {
    const task = this.#question.data;
    const isRepeating = task?.type === Repeating;
    if (isRepeating || task?.paused) this.#changesPart ??= await import('../parts/changes.js').catch(ignore);
    if (isRepeating) await (this.#changes ??= this.#changesPart?.openChanges(this.#id))?.load(how);
  }

  async #loadPast() {
    this.#past ??= await openHistory();
    await this.#past?.refresh({ task_id: this.#id, known: this.#runs.data?.runs.length });
  }

  draw() {
    const [task, view, { error }] = [this.#task, this.#view, this.#question];
    if (this.#isGone && this.#gone) return this.#gone.draw();
    if (error) return this.isLoaded && h('p', { class: 'nothing' }, error);

    // A follower shows no time before it knows the zone of its chain.
    const awaitsZone = task?.predecessor && !task.chainZone && !this.isLoaded;
    if (!task || awaitsZone || !this.#runs.isAnswered) return [];
    const known = this.#runs.data?.runs ?? [];
    const owed = this.#attention.owed(task);
    const urgent = this.#attention.find(task, known);
    return [
      drawHeader(task, known, view, this.#changesPart?.drawPause),
      drawPausedQueue(this.#queues.data?.queues.find(queue => queue.name === task.queue), view),
      this.#attention.draw(task, urgent),
      drawBackfill(task, view),
      hasGrid(task) && this.#grid?.draw(task, view),
      h('div', { class: 'beside' },
        h('div', {},
          owed && this.#days?.draw(task, hasGrid(task) ? null : known, owed),
          drawJobs(known, actionsOf(task, view)),
          isInChain(task) && this.#chain?.draw(),
          this.#drawRuns(task, known, urgent),
          this.#past?.drawOlder(known)),
        this.#details?.draw(task)),
    ];
  }

  /** @param {Task} task @param {Run[]} known @param {Run[]} urgent These stand above, and not here. */
  #drawRuns(task, known, urgent) {
    const { chosen } = this.#view;
    const { data, error } = this.#runs;
    const actions = actionsOf(task, this.#view);
    const above = new Set(urgent.map(run => `${run.run_id} ${run.scheduled_time}`));
    const others = known.filter(run => Number(run.missed) > 1 || !above.has(`${run.run_id} ${run.scheduled_time}`));
    const mayHaveSeveral = !task.in_order && task.next_repair && data?.complete === false
      || known.filter(needsRepair).some((run, place) => place > 0 || Number(run.missed) > 1);
    const showMore = () => this.#runs.ask({ task_id: this.#id, limit: this.#limit *= 2 }, () => release('runs'));

    // The chart must not appear above a button that the reader is about to press.
    const hasEnoughRuns = known.filter(run => run.start_time).length >= MinRunsInChart;
    const [showsChart] = holdStill('chart', [hasEnoughRuns], String, 'runs');

    /** A time has its buttons in only one place. @param {Run} run @param {boolean} isLast */
    const drawButton = (run, isLast) => !(needsRepair(run) && run.scheduled_time === chosen)
      && drawRunButton(run, isLast && !urgent.some(one => one.scheduled_time === run.scheduled_time), actions);

    return h('section', { key: 'runs', class: 'past' },
      h('header', {},
        h('h2', {}, text.task.runs),
        may.operate && mayHaveSeveral && urgent.length < 2 && drawRetryAll(task, this.#view)),
      error && h('p', { class: 'error' }, error),
      known.length === 0 && h('p', { class: 'quiet' }, text.task.noRuns),
      showsChart && drawDurations(known),
      drawRuns('runs', others, { drawButton, chosen, changes: this.#changes?.rows() }),
      data?.next_cursor ? h('button', { class: 'more', onclick: showMore }, text.more)
        : data?.complete === false && !this.#past && [
          h('p', { class: 'quiet forgotten' }, text.task.forgotten),
          h('button', { key: 'past', class: 'more', onclick: () => this.#loadPast() }, text.task.history),
        ],
      this.#changes?.drawEnd());
  }
}

/** @param {Task} task @param {View} view @returns {import('../parts/run-list.js').Actions} */
const actionsOf = (task, { after }) => ({
  retry: run => after(retry(task, run)),
  again: run => after(runAgain(task, run)),
  cancel: run => after(cancel(task, run)),
});

/** @param {Queue | undefined} queue @param {View} view */
const drawPausedQueue = (queue, { after }) => queue?.paused && h('div', { key: 'queue', class: 'job stuck' },
  h('strong', {}, text.task.queuePaused(queue.name)),
  may.operate && h('div', { class: 'buttons' },
    drawAction(after, text.action.resumeQueue, () => resumeQueue(queue.name))));

/** @param {Task} task @param {View} view */
const drawBackfill = ({ backfill: own }, { after }) => own && !own.end_time
  && h('div', { key: 'backfill', id: 'backfill', class: own.stopped_by ? 'job stuck' : 'job' },
    h('strong', {}, text.task.backfill(number(own.done), number(own.total))),
    own.message && drawAdvice(own),
    h('div', { class: 'buttons' },
      own.run && drawNextStep(own.run, after),
      may.write && own.next?.action === 'continue_backfill'
        && drawAction(after, text.action.goOn, () => backfill(part => part.goOn(own))),
      may.write && drawAction(after, text.action.end, () => backfill(part => part.cancel(own)))));
