// Now: is everything all right; if not, what is wrong, since when, and what to do; and what happens next.
// A key with a prefix may not ask about the whole cluster, so its page is made from its status, tasks and runs alone.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, duration, now, number, setClock, text, textOf, time } from '../core/language.js';
import { holdStill, redraw, release } from '../core/router.js';
import { drawFirstTask } from '../parts/curl.js';
import { areMany, drawCounting, drawFamilies, FamilyCount } from '../parts/families.js';
import { findingsOf } from '../parts/findings.js';
import { addressOf, drawRunList, isHeld, linkTo } from '../parts/runs.js';
import { axisSpan, drawTimeAxis, showsDay, switchZoom, zoom } from '../parts/time-axis.js';

const Rows = 6;
const Hour = 3600;
const Repeating = 1;
const Once = 2;
const TimelineStep = 10;
const RunsOfColumn = 20;
const MaxInOneCall = 1000;

/** @typedef {import('../core/elements.js').Content} Content */
/** @typedef {[string, Content]} Line A kind of news, and its words. */
/** @typedef {(action: Promise<unknown>) => Promise<void>} After Shows the result of an action when it has ended. */

/** @returns {import('../core/router.js').Page} */
export function open() {
  const stats = new Question('stats');
  const status = new Question('status', 800);
  const cluster = new Question('cluster', 2000);
  const lastHour = new Question('timeline', 5000);
  const axis = new Question('timeline');
  const chosenRuns = new Question('listRuns');
  const comingFamilies = new FamilyCount();
  const periodic = new Question('listTasks', 800);
  const next = new Question('listTasks', 800);
  const scheduled = new Question('listTasks', 800);
  const running = new Question('listRuns', 2000);
  const targets = new Question('targets', 2000);

  /** @type {import('../parts/problems.js').Problems | undefined} Loaded with the first problem. */
  let problems;

  /** @param {number} from @param {number} limit */
  const askChosen = (from, limit) =>
    chosenRuns.ask({ since: from, until: from + zoom.step, limit, status: from > now() ? 'due' : null });

  /** @type {import('../parts/time-axis.js').View} */
  const view = {
    chosen: null,
    pointed: null,
    async choose(time) {
      view.chosen = time;
      chosenRuns.data = null;
      redraw();
      if (time === null) return;
      await askChosen(time, RunsOfColumn);
    },
    point(time) {
      if (time !== view.pointed) redraw();
      view.pointed = time;
    },
  };

  /** @param {'ask' | 'refresh'} how */
  const loadProblems = async how => {
    const before = stats.data;
    if (!may.names) await stats.refresh();

    // A slow status is asked seldom, unless the counts say that it has changed.
    const isSame = stats.data?.failing.tasks === before?.failing.tasks
      && stats.data?.outstanding?.runs === before?.outstanding?.runs;
    await status[isSame ? how : 'ask']();
    if (findingsOf(status.data).length > 0) {
      problems ??= await import('../parts/problems.js').then(part => new part.Problems(), () => undefined);
    }
    redraw();
  };

  /** Tasks that are held come first in this order, and there can be so many that no other task is in the list. */
  const isCrowded = () => (next.data?.tasks.filter(isHeld).length ?? 0) > Rows;
  const loadNext = async () => {
    await next.refresh({ order: 'next_run', limit: 2 * Rows });
    if (isCrowded()) await scheduled.refresh({ order: 'next_run', state: 'scheduled', limit: Rows });
    if (!(isCrowded() ? scheduled : next).data?.tasks.some(task => task.type === Once)) {
      comingFamilies.data = null;
      return;
    }
    await Promise.all([
      periodic.refresh({ order: 'next_run', state: 'scheduled', type: Repeating, limit: Rows }),
      comingFamilies.count('refresh', { state: 'scheduled', until: Math.floor(now() + 24 * Hour), merge: 'true' }),
    ]);
  };

  const changeZoom = async () => {
    switchZoom();
    axis.data = null;
    view.choose(null);
    await axis.ask(axisSpan());
  };

  const loadCluster = async () => {
    const hourAgo = Math.ceil(now() / TimelineStep) * TimelineStep - Hour;
    await Promise.all([
      axis.refresh(axisSpan()),
      lastHour.refresh({ from: hourAgo, to: hourAgo + Hour, step: Hour }),
      targets.refresh(),
      cluster.refresh(),
    ]);
    if (axis.data) setClock(axis.data.now);
  };

  /** @type {After} */
  const after = async action => {
    await action;
    await loadProblems('ask');
    release('problems');
  };

  return {
    title: () => text.now.title,

    refresh: () => Promise.all([
      loadProblems('refresh'), loadNext(), running.refresh({ status: 'running' }), may.names || loadCluster(),
    ]),

    draw() {
      const counts = stats.data;
      const hour = lastHour.isCurrent ? lastHour.data?.steps[0] : undefined;
      const top = [drawHeadline(newsOf(status, counts, hour)), problems?.draw(status.data, after)];
      const alarm = Boolean(status.data?.problems.length) && top;
      if (may.names ? !next.data : !counts) return [alarm, h('p', { class: 'error' }, stats.error || next.error)];
      if (counts ? !Object.values(counts.tasks).some(Boolean) : next.data?.tasks.length === 0) {
        return [alarm, drawFirstTask()];
      }
      const coming = areMany(comingFamilies.data, Rows) ? comingFamilies.data : null;
      const isCounting = comingFamilies.isOverdue && (next.data?.tasks.length ?? 0) > Rows;
      const tasks = isCrowded() ? scheduled : next;
      return [
        top,
        counts && h('section', { key: 'axis', 'aria-label': text.axis.label },
          drawTimeAxis(axis.data?.steps ?? [], now() - counts.uptime, view),
          h('button', { key: 'zoom', class: 'plain zoom', onclick: changeZoom },
            showsDay() ? text.axis.minutes : text.axis.day),
          axis.error && h('p', { class: 'error' }, axis.error),
          view.chosen !== null && drawChosen(view.chosen, chosenRuns, askChosen)),
        status.isAnswered && h('div', { id: 'columns', class: 'columns' },
          drawJobs(running.data?.runs.filter(run => run.accept_time) ?? []),
          drawNext(coming || isCounting ? periodic : tasks, coming, isCounting),
          counts && [drawTargets(targets), drawNodes(cluster.data?.members ?? [])]),
      ];
    },
  };
}

/**
 * The number of problems. Without problems, the numbers of tasks.
 * @param {Question<'status'>} status
 * @param {Stats | null} stats A team has none.
 * @param {Slot | undefined} hour Missing for a team, and while it is not known.
 * @returns {Line[]}
 */
function newsOf({ data, error, isCurrent }, stats, hour) {
  if (error || !data || data.ok && !isCurrent) return [[error ? 'late' : 'quiet', error || text.now.title]];
  const words = text.now;
  const ran = (hour?.ok ?? 0) + (hour?.failed ?? 0) + (hour?.overdue ?? 0);

  /** @type {Line[]} */
  const lines = [];
  if (!data.ok) lines.push(['failed', words.problems(number(data.problems.filter(one => !one.caused_by).length))]);
  if (hour?.late) lines.push(['late', words.late(number(hour.late), number(ran))]);
  if (lines.length === 0 && data.notices.some(found => found.run || found.kind.startsWith('runs_'))) {
    lines.push(['late', words.notices]);
  } else if (lines.length === 0 && hour && ran === 0 && stats?.tasks.running) {
    lines.push(['quiet', words.noneEnded]);
  } else if (lines.length === 0) {
    lines.push(['ok', !hour ? words.teamIsWell : ran > 0 ? words.allOnTime(number(ran)) : words.nothingRan]);
  }
  if (lines.length === 1 && stats) {
    const { tasks } = stats;
    const states = /** @type {const} */ (['running', 'scheduled', 'paused']).filter(state => tasks[state] > 0);
    lines.push(...states.map(state => /** @type {Line} */ (
      [state, words.tasks(number(tasks[state]), state === 'running' ? words.notEnded : text.state[state])])));
  }
  if (hour?.skipped) lines.push(['late', words.tasks(number(hour.skipped), text.outcome.skipped)]);
  return lines;
}

/** @param {Line[]} lines */
const drawHeadline = ([[kind, first], ...others]) => h('header', { class: 'headline' },
  h('h1', { class: kind }, first),
  h('p', {}, others.map(([, line], place) => [place > 0 && ' · ', line])));

/** @param {number} from @param {Question<'listRuns'>} runs @param {(from: number, limit: number) => unknown} ask */
function drawChosen(from, runs, ask) {
  const count = runs.data?.runs.length ?? 0;
  const showMore = () => ask(from, Math.min(5 * Math.max(count, RunsOfColumn), MaxInOneCall));
  return h('div', { class: 'chosen-runs' },
    h('h2', {}, time(from), ' – ', time(from + zoom.step)),
    runs.error && h('p', { class: 'error' }, runs.error),
    drawRunList(runs.data?.runs ?? []),
    runs.data?.next_cursor && (count < MaxInOneCall ? h('button', { class: 'more', onclick: showMore }, text.more)
      : h('a', { class: 'link more', href: `/runs?from=${from}&to=${from + zoom.step - 1}` }, text.runs.all)),
    runs.data?.complete === false ? h('p', { class: 'quiet' }, text.runs.forgotten)
      : runs.data?.runs.length === 0 && h('p', { class: 'quiet' }, text.axis.nothing));
}

/** @param {Run[]} runs The long jobs that workers have now. */
function drawJobs(runs) {
  const rows = holdStill('jobs', runs.slice(0, Rows), run => run.run_id, 'columns');
  return rows.length > 0 && h('section', { key: 'jobs', id: 'jobs' },
    h('h2', {}, text.now.jobs, h('a', { href: '/tasks?state=running' }, text.now.allRunning)),
    drawRunList(rows));
}

/**
 * @param {Question<'listTasks'>} next @param {Answers['listFamilies'] | null} families
 * @param {boolean} isCounting
 */
function drawNext(next, families, isCounting) {
  const coming = (next.data?.tasks ?? [])
    .filter(task => task.next_run_time && !task.queue_paused && !isHeld(task)).slice(0, Rows);
  const tasks = holdStill('next', coming, task => task.task_id, 'columns');
  return h('section', { id: 'next', class: !next.isAnswered && 'awaited' },
    h('h2', {}, text.now.next),
    next.error && h('p', { class: 'error' }, next.error),
    h('ul', { class: 'lines' }, tasks.map(task => h('li', { key: task.task_id },
      linkTo(task),
      h('span', { class: 'end' }, time(task.next_run_time), h('small', {}, ahead(task.next_run_time ?? 0))))),
    isCounting && drawCounting(),
    drawFamilies(families, Rows / 2, '&order=next_run')));
}

/** @param {Question<'targets'>} targets */
function drawTargets(targets) {
  const slowest = targets.data?.endpoints.filter(one => one.requests > 0)
    .sort((one, other) => Number(other.p99) - Number(one.p99));
  return h('section', {},
    h('h2', {}, text.now.targets, h('a', { href: '/services' }, text.now.allServices)),
    targets.error && h('p', { class: 'error' }, targets.error),
    h('ul', { class: 'lines' }, slowest?.slice(0, Rows).map(one => h('li', { key: one.endpoint },
      h('span', { class: 'name', title: one.endpoint }, addressOf(one)),
      h('span', { class: 'end', title: text.now.slowest(duration(one.p50 ?? 0)) }, duration(one.p99 ?? 0))))));
}

/** @param {Member[]} members */
function drawNodes(members) {
  return h('section', {},
    h('h2', {}, text.now.nodes),
    h('ul', { class: 'lines' }, members.map(member => h('li', { key: member.id },
      h('a', { class: 'name', href: '/cluster' }, member.host),
      h('span', { class: 'end' }, member.up
        ? [member.drained && `${text.cluster.isDrained} · `, textOf(text.cluster.role, member.role)]
        : h('span', { class: 'status failed' }, text.cluster.role.silent))))));
}
