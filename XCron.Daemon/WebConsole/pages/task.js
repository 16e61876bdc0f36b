// A task: when it runs, how its runs went, and what can be done about it.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, dateAndClock, duration, exact, now, number, text, time, zone } from '../core/language.js';
import { holdStill, navigate, redraw } from '../core/router.js';
import { curlLine, drawCode } from '../parts/curl.js';
import {
  drawLength, drawSchedule, drawStatus, makeUpFor, nameOf, pause, remove, resume, runAgain,
} from '../parts/runs.js';
import { moment, requestOf, valuesOf } from '../parts/task-request.js';

const Repeating = 1;
const TimesShown = 10;

/** @param {string} id @returns {import('../core/router.js').Page} */
export function open(id) {
  const question = new Question('queryTask');
  const runs = new Question('listRuns', 5000);
  const times = new Question('listRuns', 5000);

  const refresh = async () => {
    const before = JSON.stringify(question.data);
    await question.refresh({ task_id: id });
    const how = JSON.stringify(question.data) === before && question.data?.state !== 'running' ? 'refresh' : 'ask';
    await Promise.all([runs[how]({ task_id: id }), times[how]({ task_id: id, status: 'due', limit: TimesShown })]);
  };

  /** @param {() => Promise<unknown>} action */
  const act = action => async () => {
    await action();
    await refresh();
    redraw();
  };

  /** @param {Task} task */
  const drawActions = task => h('div', { class: 'buttons' },
    h('button', { class: 'primary', onclick: act(() => runAgain([task])) }, text.action.run),
    task.state === 'paused'
      ? h('button', { class: 'switch', onclick: act(() => resume([task])) }, text.action.resume)
      : h('button', { class: 'switch', disabled: !task.next_run_time, onclick: act(() => pause([task])) },
        text.action.pause),
    h('a', { class: 'button', href: `/tasks/${id}/edit` }, text.action.edit),
    h('a', { class: 'button', href: `/new?from=${id}` }, text.action.duplicate),
    h('button', { onclick: async () => await remove([task]) && navigate('/tasks') }, text.action.remove));

  return {
    title: () => nameOf(question.data ?? { task_id: id }),
    refresh,
    draw() {
      const task = question.data;
      if (question.error) return h('p', { class: 'nothing' }, question.error);
      if (!task || !runs.isAnswered || !times.isAnswered) return [];

      // The first bytes of an answer make a run higher: it stands still as it was.
      const shown = holdStill('runs', runs.data?.runs ?? [], run => `${keyOf(run)} ${run.status} ${run.attempt}`);
      return [
        h('header', { class: 'title' },
          h('div', {},
            h('h1', {}, nameOf(task)),
            h('p', {}, drawSchedule(task)),
            h('p', { class: 'quiet' }, task.next_run_time
              ? [text.task.next, time(task.next_run_time), ', ', ahead(task.next_run_time)]
              : drawStatus(task.state))),
          may.write && drawActions(task)),
        h('div', { class: 'beside' },
          h('section', {},
            h('h2', {}, text.task.runs),
            runs.error && h('p', { class: 'error' }, runs.error),
            shown.length === 0 ? h('p', { class: 'quiet' }, text.task.noRuns) : drawDurations(shown),
            h('ol', { id: 'runs', class: 'runs' }, shown.map(run => [
              drawRun(run, act(() => makeUpFor(task, run))),
              run.earlier_attempts?.map(attempt => drawRun(attempt)),
            ]))),
          h('aside', {},
            task.type === Repeating && task.next_run_time && task.timezone && drawTimes(times, task.timezone),
            task.type === Repeating && may.write && drawMakeUp(task),
            drawFacts(task),
            drawCode(text.task.request, curlLine('createTask', requestOf(valuesOf(task)))))),
      ];
    },
  };
}

/** @param {Run} run */
const keyOf = run => `${run.run_id} ${run.scheduled_time}`;

/** @param {Task} task */
const drawMakeUp = task => h('details', {}, h('summary', {}, text.task.makeUp), h('form', {
  class: 'buttons',
  onsubmit(/** @type {any} */ event) {
    event.preventDefault();
    makeUpFor(task, { scheduled_time: moment.read(event.target[0].value) });
  },
}, h('input', { type: 'datetime-local', step: 1, required: true, 'aria-label': text.task.makeUp }),
h('button', {}, text.action.run)));

/** @param {Run} run @param {() => void} [again] None for an earlier attempt. */
const drawRun = (run, again) => h('li', { key: `${keyOf(run)} ${run.attempt}`, class: again ? run.status : 'earlier' },
  time(again ? run.scheduled_time : run.start_time),
  drawStatus(run.status),
  h('span', { class: run.error ? 'error' : 'quiet', title: run.error }, run.error ?? run.http_status),
  h('span', { class: 'quiet wide-only' }, (run.attempt > 1 || !again) && text.task.attempt(run.attempt)),
  h('span', { class: 'quiet wide-only' }, drawLength(run)),
  h('span', { class: 'quiet wide-only' }, run.node),
  may.write && again && h('button', {
    class: 'plain', title: text.task.againWhy, disabled: !run.end_time, onclick: again,
  }, text.task.again),
  run.answer && h('pre', { tabindex: 0 }, run.answer));

/** How long each run took, the newest on the right. @param {Run[]} runs */
function drawDurations(runs) {
  const [height, column] = [56, 24];
  const lengths = runs.map(run => run.start_time ? Number(run.end_time ?? now()) - Number(run.start_time) : 0);
  const longest = Math.max(...lengths, .001);
  const label = text.task.durations(duration(longest));
  return h('svg', {
    class: 'durations', viewBox: `0 0 ${20 * column - 4} ${height}`, role: 'img', 'aria-label': label,
  }, runs.slice(0, 20).map((run, place) => {
    const size = Math.max(3, lengths[place] / longest * height);
    return h('rect', {
      key: keyOf(run), class: run.status,
      x: (Math.min(runs.length, 20) - 1 - place) * column, y: height - size, width: column - 4, height: size, rx: 2,
    }, h('title', {}, `${exact(Number(run.scheduled_time))}: ${duration(lengths[place])}`));
  }));
}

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
    [words.counts, words.countsOf(number(task.run_count), number(task.fail_count))],
    [words.owner, task.owner],
    [words.created, time(task.create_time)],
    [words.tags, Object.entries(task.tags ?? {}).map(tag => tag.join(':')).join(', ')],
    ['ID', task.task_id],
  ];
  return h('section', {}, h('h2', {}, words.facts), h('dl', {}, facts.filter(([, fact]) => fact)
    .map(([name, fact]) => h('div', {}, h('dt', {}, name), h('dd', {}, fact)))));
}
