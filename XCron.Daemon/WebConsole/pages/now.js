// Now: is everything all right; if not, what is wrong, since when, and what to do; and what happens next.

import { isNearlyFull, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, clock, duration, now, number, setClock, text, time } from '../core/language.js';
import { holdStill, redraw } from '../core/router.js';
import { makeUpFor } from '../parts/actions.js';
import { drawFirstTask } from '../parts/curl.js';
import { drawHistory, drawRunList, linkTo } from '../parts/runs.js';
import { axisSpan, drawTimeAxis, Step } from '../parts/time-axis.js';

const Rows = 6;
const Hour = 3600;

/** @returns {import('../core/router.js').Page} */
export function open() {
  const stats = new Question('stats');
  const cluster = new Question('cluster', 2000);
  const lastHour = new Question('timeline', 5000);
  const axis = new Question('timeline');
  const chosenRuns = new Question('listRuns');
  const failing = new Question('listTasks', 800);
  const next = new Question('listTasks', 800);
  const running = new Question('listRuns', 2000);
  const targets = new Question('targets', 5000);
  let isFailingKnown = false;

  /** @type {import('../parts/time-axis.js').View} */
  const view = {
    chosen: null,
    pointed: null,
    async choose(time) {
      view.chosen = time;
      chosenRuns.data = null;
      redraw();
      if (time === null) return;
      await chosenRuns.ask({ since: time, until: time + Step, limit: 20, status: time > now() ? 'due' : null });
    },
    point(time) {
      if (time !== view.pointed) redraw();
      view.pointed = time;
    },
  };

  return {
    title: () => text.now.title,

    async refresh() {
      const hourAgo = Math.ceil(now() / Step) * Step - Hour;
      await Promise.all([
        stats.refresh().then(async () => {
          if (!stats.data?.failing.tasks && !failing.data?.tasks.length) return;
          await failing.refresh({ last_run: 'failed', order: 'last_failure', limit: Rows });
        }),
        next.refresh({ order: 'next_run', limit: Rows }),
        running.refresh({ status: 'running' }),
        axis.refresh(axisSpan()),
        lastHour.refresh({ from: hourAgo, to: hourAgo + Hour, step: Hour }),
        targets.refresh(),
        cluster.refresh(),
      ]);
      if (axis.data) setClock(axis.data.now);
    },

    draw() {
      if (!stats.data) return h('p', { class: 'error' }, stats.error);
      if (Object.entries(text.state).every(([state]) => !stats.data?.tasks[/** @type {Task['state']} */ (state)])) {
        return drawFirstTask();
      }
      isFailingKnown ||= failing.isAnswered || !stats.data.failing.tasks;
      return [
        drawHeadline(stats.data, lastHour.data?.steps[0], cluster.data),
        h('section', { 'aria-label': text.axis.label },
          drawTimeAxis(axis.data?.steps ?? [], now() - stats.data.uptime, view),
          axis.error && h('p', { class: 'error' }, axis.error),
          view.chosen !== null && drawChosen(view.chosen, chosenRuns)),
        isFailingKnown && h('div', { id: 'columns', class: 'columns' },
          drawFailing(failing.data?.tasks ?? [], stats.data.failing.tasks),
          drawJobs(running.data?.runs.filter(run => run.accept_time) ?? []),
          drawNext(next),
          drawTargets(targets),
          drawNodes(cluster.data?.members ?? [])),
      ];
    },
  };
}

/**
 * The worst problem, and below it the others. Without problems, the numbers of tasks.
 * @param {Stats} stats
 * @param {Slot | undefined} hour
 * @param {Cluster | null} cluster
 */
function drawHeadline({ failing, tasks, predecessor_missing: unlinked }, hour, cluster) {
  const words = text.now;
  const ran = (hour?.ok ?? 0) + (hour?.failed ?? 0) + (hour?.overdue ?? 0);
  const silent = cluster?.members.filter(member => !member.up) ?? [];

  /** @type {[string, import('../core/elements.js').Content][]} */
  const lines = silent.map(member => ['late', [words.silent(member.host), words.since, time(member.since, clock)]]);
  lines.push(...(cluster?.members ?? []).filter(isNearlyFull).map(({ host }) =>
    /** @type {[string, string]} */ (['late', words.full(host)])));
  if (hour?.late) lines.unshift(['late', words.late(number(hour.late), number(ran))]);
  if (unlinked) lines.unshift(['failed', words.unlinked(number(unlinked))]);
  if (failing.tasks > 0) {
    lines.unshift(['failed', [words.failing(number(failing.tasks)), words.since, time(failing.since, clock)]]);
  }
  if (cluster && !cluster.leader) lines.unshift(['failed', words.noLeader]);
  if (lines.length === 0) lines.push(['ok', ran > 0 ? words.allOnTime(number(ran)) : words.nothingRan]);
  if (lines.length === 1) {
    const states = /** @type {const} */ (['running', 'scheduled', 'paused']).filter(state => tasks[state] > 0);
    lines.push(...states.map(state => /** @type {[string, string]} */ (
      [state, words.tasks(number(tasks[state]), text.state[state])])));
  }
  if (hour?.skipped) lines.push(['late', words.tasks(number(hour.skipped), text.outcome.skipped)]);

  const [[kind, first], ...others] = lines;
  return h('header', { class: 'headline' },
    h('h1', { class: kind }, first),
    h('p', {}, others.map(([, line], place) => [place > 0 && ' · ', line])));
}

/** @param {number} from @param {Question<'listRuns'>} runs */
function drawChosen(from, runs) {
  return h('div', { class: 'chosen-runs' },
    h('h2', {}, time(from), ' – ', time(from + Step)),
    runs.error && h('p', { class: 'error' }, runs.error),
    drawRunList(runs.data?.runs ?? []),
    runs.data?.complete === false ? h('p', { class: 'quiet' }, text.runs.forgotten)
      : runs.data?.runs.length === 0 && h('p', { class: 'quiet' }, text.axis.nothing));
}

/** @param {Task[]} tasks The last ones. @param {number} count Of all. */
function drawFailing(tasks, count) {
  const rows = holdStill('failing', tasks, task => task.task_id, 'columns');
  return rows.length > 0 && h('section', { id: 'failing' },
    h('h2', {}, text.now.failingTitle,
      count > rows.length && h('a', { href: '/tasks?state=last_run_failed' }, text.now.all(number(count)))),
    h('ul', { class: 'lines' }, rows.map(task => h('li', { key: task.task_id },
      linkTo(task),
      h('span', { class: 'error' }, task.open_failure?.error),
      h('span', { class: 'end' },
        h('span', { class: 'wide-only' }, drawHistory(task.recent ?? [])),
        h('small', { class: 'wide-only' }, time(task.open_failure?.scheduled_time)),
        may.write && h('button', { onclick: () => makeUpFor(task, task.open_failure ?? {}) }, text.task.again))))));
}

/** @param {Run[]} runs The long jobs that workers have now. */
function drawJobs(runs) {
  const rows = holdStill('jobs', runs.slice(0, Rows), run => run.run_id, 'columns');
  return rows.length > 0 && h('section', { key: 'jobs', id: 'jobs' },
    h('h2', {}, text.now.jobs, h('a', { href: '/tasks?state=running' }, text.now.allRunning)),
    drawRunList(rows));
}

/** @param {Question<'listTasks'>} next */
function drawNext(next) {
  const coming = (next.data?.tasks ?? []).filter(task => task.next_run_time);
  const tasks = holdStill('next', coming, task => task.task_id, 'columns');
  return h('section', { id: 'next', class: !next.isAnswered && 'awaited' },
    h('h2', {}, text.now.next),
    next.error && h('p', { class: 'error' }, next.error),
    h('ul', { class: 'lines' }, tasks.map(task => h('li', { key: task.task_id },
      linkTo(task),
      h('span', { class: 'end' }, time(task.next_run_time), h('small', {}, ahead(task.next_run_time ?? 0)))))));
}

/** @param {Question<'targets'>} targets */
function drawTargets(targets) {
  return h('section', {},
    h('h2', {}, text.now.targets),
    targets.error && h('p', { class: 'error' }, targets.error),
    h('ul', { class: 'lines' }, targets.data?.targets.slice(0, Rows).map(target => h('li', { key: target.target },
      h('span', { class: 'name' }, target.target.replace(/^https?:\/\//, '')),
      h('span', { class: 'end' },
        target.failing_since && h('span', { class: 'status failed' }, text.now.failingTarget),
        h('span', { title: text.now.slowest(duration(target.p50)) }, duration(target.p99)))))));
}

/** @param {Member[]} members */
function drawNodes(members) {
  return h('section', {},
    h('h2', {}, text.now.nodes),
    h('ul', { class: 'lines' }, members.map(member => h('li', { key: member.id },
      h('a', { class: 'name', href: '/cluster' }, member.host),
      h('span', { class: 'end' }, member.up
        ? text.cluster.role[member.role]
        : h('span', { class: 'status failed' }, text.cluster.role.silent))))));
}
