// A task: when it runs, how its runs went, and what can be done about it.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, dateAndClock, duration, inZone, now, number, text, time } from '../core/language.js';
import { drawMenu } from '../core/menu.js';
import { navigate, redraw, release } from '../core/router.js';
import { zone } from '../core/zones.js';
import { cancel, isPausedByRestore, pause, remove, resume, zoneOf } from '../parts/actions.js';
import { drawRetryAll, openAttention } from '../parts/attention.js';
import { backfill, openHistory, pauseWithNote, retry, runAgain, runNow } from '../parts/on-demand.js';
import { drawCurl } from '../parts/curl.js';
import { drawAdvice } from '../parts/findings.js';
import { drawAction, drawNextStep, drawLink } from '../parts/remedies.js';
import { drawDurations, drawJobs, drawRunButton, drawRuns, Runs } from '../parts/run-list.js';
import {
  drawNextAttempt, drawSchedule, drawState, drawStatus, holderOf, isHeld, isManual, nameOf, needsRepair, statusOf,
  uniqueNameOf,
} from '../parts/runs.js';
import { moment, requestOf, valuesOf } from '../parts/task-request.js';

const Repeating = 1;
const TimesShown = 10;
const PageSize = 100;

const UnixSeconds = /^\d{1,11}(\.\d{1,3})?$/;

/**
 * @typedef {object} View What the parts of the page share.
 * @property {string | null} chosen The scheduled time that the reader looks at. It is `at` in the address.
 * @property {(time: string | null) => void} choose
 * @property {(action: Promise<unknown>) => Promise<void>} after Shows the result of an action when it has ended.
 */

/** @param {string} id @returns {import('../core/router.js').Page} */
export function open(id) {
  const question = new Question('queryTask');
  const runs = new Runs('listRuns', 5000);
  const times = new Question('listRuns', 5000);
  let limit = PageSize;

  /** @type {View} */
  const view = {
    chosen: new URLSearchParams(location.search).get('at')?.match(UnixSeconds)?.[0] ?? null,
    choose(time) {
      view.chosen = time;
      history.replaceState(null, '', time ? `?at=${time}` : location.pathname);
      redraw();
      loadParts('ask');
    },
    async after(action) {
      await action;
      await refresh('ask');
      ['runs', 'changes', 'attention', 'problems'].forEach(release);
      redraw();
    },
  };

  const attention = openAttention(view);

  /** @type {ReturnType<typeof import('../parts/chain.js').openChain> | undefined} */
  let chain;
  /** @type {ReturnType<typeof import('../parts/days.js').openDays> | undefined} */
  let days;
  /** @type {typeof import('../parts/changes.js') | undefined} */
  let changesPart;
  /** @type {ReturnType<typeof import('../parts/changes.js').openChanges> | undefined} */
  let changes;
  /** @type {import('../parts/grid.js').Grid | undefined} */
  let grid;
  /** @type {import('../parts/on-demand.js').PastRuns} Once the task is gone, or the reader asks for older runs. */
  let past;
  const hasGrid = () => isInChain() || Boolean(question.data?.in_order);
  const isInChain = () => Boolean(question.data?.predecessor || question.data?.followers);

  /** These parts are loaded only for the tasks that have them. @param {'ask' | 'refresh'} how */
  const loadParts = how => Promise.all([
    hasGrid() && import('../parts/grid.js').then(module => (grid ??= new module.Grid())[how]({ id }), () => {}),
    question.data && attention.load(question.data, how),
    isInChain() && import('../parts/chain.js')
      .then(module => (chain ??= module.openChain(id, view)).load(how), () => {}),
    (question.data?.watched || view.chosen) && import('../parts/days.js')
      .then(module => question.data && (days ??= module.openDays(view)).load(question.data, how), () => {}),
  ]);

  /** A one-time task has no changes of its own, but can be paused. @param {'ask' | 'refresh'} how */
  const loadChanges = async how => {
    const isRepeating = question.data?.type === Repeating;
    if (isRepeating || question.data?.paused) {
      changesPart ??= await import('../parts/changes.js').catch(() => undefined);
    }
    if (isRepeating) await (changes ??= changesPart?.openChanges(id))?.load(how);
  };

  const loadPast = async () => (past ??= await openHistory())?.refresh({ task_id: id, known: runs.data?.runs.length });

  /** @param {'ask' | 'refresh'} [usually] How to ask if the task is as it was. */
  const refresh = async (usually = 'refresh') => {
    const before = JSON.stringify(question.data);
    await question.refresh({ task_id: id });
    const how = JSON.stringify(question.data) === before && question.data?.state !== 'running' ? usually : 'ask';
    await Promise.all([
      loadParts(usually),
      loadChanges(how),
      (past || question.error) && loadPast(),
      runs[how]({ task_id: id, limit }),
      times[how]({ task_id: id, status: 'due', since: Math.floor(now()), limit: TimesShown }),
    ]);
  };

  /** @template T @param {(what: T) => Promise<unknown>} action @returns {(what: T) => Promise<void>} */
  const act = action => what => view.after(action(what));

  const showMore = () => runs.ask({ task_id: id, limit: limit *= 2 }, () => release('runs'));

  const isRetrying = () => Boolean(runs.data?.runs.some(run => statusOf(run) === 'retrying'));

  /** The one or two that fit the state of the task stand in front. @param {Task} task */
  const drawActions = task => {
    const timeZone = zoneOf(task);
    const words = text.action;
    const isAlive = mayRunAgain(task) || isManual(task);
    const all = {
      resume: task.paused && drawAction(view.after, words.resume, () => resume([task])),
      pause: !task.paused && mayRunAgain(task) && drawAction(view.after, words.pause, () => pause([task])),
      run: may.write && !(task.retry.for && isRetrying()) && drawAction(view.after, words.run, () => runNow([task])),
      edit: may.write && drawLink(`/tasks/${id}/edit`, words.edit),
      range: may.write && timeZone && canBackfill(task) && drawAction(view.after, words.runRange,
        () => backfill(part => part.askAndBackfill(task, timeZone, view.chosen ?? task.last_run?.scheduled_time))),
      note: (task.paused ? isPausedByRestore(task) : mayRunAgain(task))
        && drawAction(view.after, task.paused ? words.keepPaused : words.pauseWithNote, () => pauseWithNote([task])),
      duplicate: may.write && drawLink(`/new?from=${id}`, words.duplicate),
      remove: may.write
        && h('button', { onclick: async () => await remove([task]) && navigate('/tasks') }, words.remove),
    };
    const front = task.paused ? [all.resume, all.edit]
      : isManual(task) ? [all.run, all.edit]
      : isAlive ? [all.pause, all.edit]
      : [all.duplicate];
    const others = Object.values(all).filter(one => one && !front.includes(one));
    return h('div', { class: 'buttons' }, front, others.length > 0 && drawMenu(text.menu, others));
  };

  return {
    title: () => nameOf(question.data ?? { task_id: id }),
    refresh,

    // The reports of workers are no events.
    get isPolled() {
      return Boolean(question.data?.current_run) || hasGrid();
    },

    draw() {
      const task = question.data && { ...question.data, chainZone: chain?.timeZone() };
      if (question.error) {
        return [h('div', { class: 'nothing' }, h('p', {}, question.error),
          h('a', { class: 'link', href: `/changes?task_id=${id}` }, text.changes.ofIt)), past?.drawFound()];
      }
      if (!task || !runs.isAnswered || !times.isAnswered) return [];
      const known = runs.data?.runs ?? [];

      // The strip of days is in the task's zone. Below it, the same date must not mean another run.
      const timeZone = task.type === Repeating && zoneOf(task) !== zone() ? zoneOf(task) : undefined;
      const format = timeZone ? (/** @type {number} */ unix) => dateAndClock(unix, timeZone) : undefined;
      const actions = {
        retry: act((/** @type {Run} */ run) => retry(task, run)),
        again: act((/** @type {Run} */ run) => runAgain(task, run)),
        cancel: act((/** @type {Run} */ run) => cancel(task, run)),
      };
      const [owed, urgent] = [attention.owed(task), attention.find(task, known)];
      const above = new Set(urgent.map(run => `${run.run_id} ${run.scheduled_time}`));
      const others = known.filter(run => Number(run.missed) > 1 || !above.has(`${run.run_id} ${run.scheduled_time}`));
      const mayHaveSeveral = !task.in_order && task.next_repair && runs.data?.complete === false
        || known.filter(needsRepair).some((run, place) => place > 0 || Number(run.missed) > 1);

      /** A time has its buttons in only one place. @param {Run} run @param {boolean} isLast */
      const drawButton = (run, isLast) => !(needsRepair(run) && run.scheduled_time === view.chosen)
        && drawRunButton(run, isLast && !urgent.some(one => one.scheduled_time === run.scheduled_time), actions);
      return [
        h('header', { class: 'title' },
          h('div', {},
            h('h1', {}, task.title ?? uniqueNameOf(task)),
            task.title && h('p', { class: 'quiet' }, uniqueNameOf(task)),
            h('p', {}, drawSchedule(task)),
            task.paused && changesPart ? h('p', { class: 'warning' }, changesPart.drawPause(task))
              : drawNext(task, isRetrying()),
            task.set && h('p', { class: 'quiet' }, text.task.managed(task.set))),
          may.operate && drawActions(task)),
        attention.draw(task, urgent, format, timeZone),
        drawBackfill(task, view),
        hasGrid() && grid?.draw(task, view),
        h('div', { class: 'beside' },
          h('div', {},
            owed && days?.draw(task, hasGrid() ? null : known, owed, zoneOf(task)),
            drawJobs(known, actions, format),
            isInChain() && chain?.draw(timeZone),
            h('section', { key: 'runs', class: 'past' },
              h('header', {},
                h('h2', {}, text.task.runs, timeZone && [' ', h('small', {}, timeZone)]),
                may.operate && mayHaveSeveral && urgent.length < 2 && drawRetryAll(task, view)),
              runs.error && h('p', { class: 'error' }, runs.error),
              known.length === 0 && h('p', { class: 'quiet' }, text.task.noRuns),
              known.length > 0 && drawDurations(known),
              drawRuns('runs', others, { drawButton, chosen: view.chosen, format, changes: changes?.rows(format) }),
              runs.data?.next_cursor ? h('button', { class: 'more', onclick: showMore }, text.more)
                : runs.data?.complete === false && !past && [
                  h('p', { class: 'quiet forgotten' }, text.task.forgotten),
                  h('button', { key: 'past', class: 'more', onclick: loadPast }, text.task.history),
                ],
              changes?.drawEnd()),
            past?.drawOlder(known, format)),
          h('aside', {},
            task.type === Repeating && task.next_run_time && task.timezone && drawTimes(times, task.timezone),
            task.type === Repeating && !isManual(task) && may.operate && drawMakeUp(task),
            drawFacts(task),
            drawCurl(text.task.request, 'createTask', requestOf(valuesOf(task), task)))),
      ];
    },
  };
}

/** Only a cron line tells past times. The node decides for a follower. @param {Task} task */
const canBackfill = ({ type, format, only_latest, backfill: last }) =>
  type === Repeating && !only_latest && !/^\s*@(every|delay|manual)/i.test(format) && (!last || last.end_time);

/** @param {Task} task @param {View} view */
const drawBackfill = ({ backfill: own }, { after }) => own && !own.end_time
  && h('div', { key: 'backfill', id: 'backfill', class: own.stopped_by ? 'job stuck' : 'job' },
    h('strong', {}, text.task.backfill(number(own.done), number(own.total))),
    own.message && drawAdvice({ message: own.message }),
    h('div', { class: 'buttons' },
      own.run && drawNextStep(own.run, after),
      may.write && own.next?.action === 'continue_backfill'
        && drawAction(after, text.action.goOn, () => backfill(part => part.goOn(own))),
      may.write && drawAction(after, text.action.end, () => backfill(part => part.cancel(own)))));

/** @param {Task} task @param {boolean} isRetrying */
const drawNext = (task, isRetrying) => isHeld(task)
  ? h('p', { class: 'warning' }, text.task.due, time(task.next_run_time, inZone(task.timezone)), ' · ', holderOf(task))
  : h('p', { class: 'quiet' }, task.next_run_time
    ? [text.task.next, time(task.next_run_time, inZone(task.timezone)), ' · ', ahead(task.next_run_time)]
    : isRetrying ? drawStatus('retrying') : drawState(task), drawNextAttempt(task));

/** Tasks with @after, @delay or retry.for go on although they have no next time. @param {Task} task */
const mayRunAgain = ({ type, state, next_run_time, retry: { for: seconds } }) =>
  next_run_time || (type === Repeating || seconds) && ['scheduled', 'waiting', 'running'].includes(state);

/** @param {Task} task */
const drawMakeUp = task => h('details', {}, h('summary', {}, text.task.makeUp), h('form', {
  class: 'buttons',
  onsubmit(/** @type {any} */ event) {
    event.preventDefault();
    retry(task, { scheduled_time: moment.read(event.target[0].value) });
  },
}, h('input', { type: 'datetime-local', step: 1, required: true, 'aria-label': text.task.makeUp }),
h('button', {}, text.send.makeUp)));

/**
 * On the task's clock, and on the reader's where that is another one.
 * @param {Question<'listRuns'>} times @param {string} timeZone
 */
function drawTimes(times, timeZone) {
  const shown = times.data?.runs.map(run => run.scheduled_time) ?? [];
  const isForeign = shown.some(unix => dateAndClock(Number(unix), timeZone) !== dateAndClock(Number(unix)));
  return h('section', {},
    h('h2', {}, text.task.times),
    times.error && h('p', { class: 'error' }, times.error),
    h('table', { class: 'times' },
      isForeign && h('thead', {}, h('tr', {}, h('th', {}, timeZone), h('th', {}, zone()))),
      h('tbody', {}, shown.map(unix => h('tr', {},
        isForeign && h('td', {}, dateAndClock(Number(unix), timeZone)),
        h('td', {}, time(unix, dateAndClock)))))));
}

/** @param {Task} task */
function drawFacts(task) {
  const words = text.task;
  /** @type {[string, import('../core/elements.js').Content][]} */
  const facts = [
    [words.target, `${task.callback.method} ${task.callback.url}`],
    [words.schedule, [h('code', {}, task.format), ' ', task.timezone]],
    [words.calendar, task.calendar
      && h('a', { class: 'name', href: `/calendars?name=${encodeURIComponent(task.calendar)}` }, task.calendar)],
    [words.queue, task.queue && h('a', { class: 'name', href: '/queues' }, task.queue)],
    [words.doneWithin, task.done_within ? duration(task.done_within) : task.watched && words.inherited],
    [words.mustSucceed, task.in_order ? words.inOrder : task.only_latest && words.onlyLatest],
    [words.needs, task.needs?.join(', ')],
    [words.dismissedUntil, time(task.dismissed_until, dateAndClock)],
    [words.timeout, duration(task.callback.timeout)],
    [words.attempts, task.retry.max_attempts],
    [words.retryFor, task.retry.for && duration(task.retry.for)],
    [words.expect, typeof task.callback.expect === 'string' && h('code', {}, task.callback.expect)],
    [words.okStatus, task.callback.ok_status?.join(', ')],
    [words.jobTimeout, task.async && duration(task.async.timeout)],
    [words.heartbeat, task.async?.heartbeat && duration(task.async.heartbeat)],
    [words.mustReport, task.async?.must_report && words.report],
    [words.counts, [
      words.countsOf(number(task.run_count), number(task.fail_count)),
      task.next_attempt_time && ` · ${text.outcome.retrying}`,
    ]],
    [words.owner, task.owner],
    [words.created, time(task.create_time)],
    [words.set, task.set && h('a', { class: 'name', href: `/tasks?set=${encodeURIComponent(task.set)}` }, task.set)],
    [words.tags, Object.entries(task.tags ?? {}).map(tag => tag.join(':')).join(', ')],
    ['ID', task.task_id],
  ];
  return h('section', {}, h('h2', {}, words.facts), h('dl', {}, facts.filter(([, fact]) => fact)
    .map(([name, fact]) => h('div', {}, h('dt', {}, name), h('dd', {}, fact)))));
}
