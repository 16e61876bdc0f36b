// Failures, a view of Runs: the runs that failed in a chosen time, and older ones that still need a repair. One cause
// is one entry. Runs that are retrying have not failed yet, so they only get a link.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { now, number, text, time } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { changeMany, dismiss, retry } from '../parts/on-demand.js';
import { drawProblems } from '../parts/findings.js';
import { lineOf } from '../parts/problems.js';
import { drawAction, drawLink } from '../parts/remedies.js';
import { drawViews } from '../parts/run-views.js';
import { errorOf, failureOf, linkTo, needsRepair } from '../parts/runs.js';
import { words as problemWords } from '../texts/problems.js';

/**
 * @typedef {object} Group
 * @property {string} key
 * @property {string} subject A family or a host.
 * @property {Run[]} runs Newest first.
 * @property {Map<string, Run>} latest The last one of each task.
 */

const Day = 86400;
const Spans = [1, 3, 7, 30];
const Repeating = 1;
const MostPeriodic = 1000;
const MostRuns = 10_000;
const NamesShown = 6;
const GroupsShown = 100;
const NeedRepairs = ['times_waiting', 'tasks_failing', 'runs_outstanding', 'runs_unresolved', 'runs_expired'];

/** Milliseconds. A retry takes a run out of the list, which only reading all pages shows. */
const ReadAllAfter = 30_000;

/** Reads pages until one ends with a known run. @extends {Question<'listRuns'>} */
class Failed extends Question {
  readAllAt = 0;

  /** @override @param {Record<string, any>} filter */
  async *answers(filter) {
    const isFresh = performance.now() < this.readAllAt;
    const known = isFresh && this.data?.runs.filter(run => Number(run.end_time) >= filter.ended_since) || [];
    /** @type {Run[]} */
    const runs = [];
    for (let cursor, limit = known.length ? 20 : 200; cursor !== null; limit = 1000) {
      /** @type {Answers['listRuns']} */
      const page = await get('listRuns', { ...filter, cursor, limit });
      runs.push(...page.runs);
      const last = page.next_cursor ? runs.at(-1) : undefined;
      const place = known.findIndex(run => run.run_id === last?.run_id && run.attempt === last.attempt);
      const ids = new Set(runs.map(run => run.run_id));
      const older = place < 0 ? [] : known.slice(place + 1).filter(run => !ids.has(run.run_id));
      cursor = place < 0 ? page.next_cursor : null;
      yield { ...page, runs: runs.concat(older).slice(0, MostRuns) };
    }
    if (!isFresh) this.readAllAt = performance.now() + ReadAllAfter;
  }
}

/** @returns {import('../core/router.js').Page} */
export function open() {
  const words = text.failures;
  const question = new Failed('listRuns', 800);
  let days = Spans.find(span => `?days=${span}` === location.search) ?? Spans[0];
  const filter = () => ({ status: 'failed', ended_since: Math.floor(now() - days * Day) });

  // Periodic tasks are asked for apart, so that no number of failed orders hides them.
  const recent = new Question('listRuns', 2000);
  const older = new Question('listRuns', 5000);

  /** @param {'ask' | 'refresh'} how */
  const loadOthers = how => {
    const periodic = { status: 'failed', type: Repeating, limit: MostPeriodic };
    return Promise.all([
      question.data?.complete === false && recent[how]({ ...filter(), ...periodic }),
      older[how]({ ...periodic, until: filter().ended_since }),
    ]);
  };

  const askAll = async () => {
    question.readAllAt = 0;
    await question.ask(filter(), () => release('failures'));
    recent.data = null;
    await loadOthers('ask');
    release('failures');
  };

  /** @param {any} event */
  const chooseSpan = event => {
    days = Number(event.target.value);
    history.replaceState(null, '', `?days=${days}`);
    askAll();
  };

  // A run in order stays open while it fails, so it is in no group.
  const status = new Question('status', 800);
  const retrying = new Question('listRuns', 2000);

  /** @type {import('../parts/remedies.js').After} */
  const after = action => action.then(() => Promise.all([askAll(), status.ask()])).then(() => release('problems'));
  release('problems');

  return {
    title: () => words.title,
    refresh: () => Promise.all([
      question.refresh(filter()).then(() => loadOthers('refresh')),
      status.refresh(),
      retrying.refresh({ status: 'retrying', limit: 1 }),
    ]),
    draw() {
      const all = [question.data?.runs, recent.data?.runs, older.data?.runs.filter(needsRepair)]
        .flatMap(some => some ?? []);
      const found = groupsOf([...Map.groupBy(all, run => run.run_id).values()].map(([run]) => run));

      // A problem of status stands above the groups, unless they have all its runs.
      const open = all.filter(run => !run.dismissed);
      const isGrouped = (/** @type {Finding} */ { family, run, waits_for, count = 0 }) => !waits_for
        && count <= open.filter(one => family ? one.family === family : one.task_id === run?.task_id).length;
      // The runs of a task with "alert": false are only notices, but they need a repair too.
      const lines = [...status.data?.problems ?? [], ...status.data?.notices.filter(found => found.run) ?? []]
        .filter(found => NeedRepairs.includes(found.kind) && !found.caused_by && !found.rest && !isGrouped(found))
        .map(found => lineOf(status.data, found, after))
        .concat(retrying.data?.runs.map(lineOfRetrying) ?? []);
      const problems = holdStill('problems', lines, ({ key }) => key, 'main');
      const groups = holdStill('failures', found.slice(0, GroupsShown), ({ key, runs }) => `${key} ${runs.length}`);
      const hasNone = problems.length === 0 && question.isCurrent && status.isCurrent;
      return [
        h('header', { class: 'title' }, h('h1', {}, text.runs.title), drawViews('/failures')),
        h('div', { class: 'toolbar' },
          h('p', { class: 'quiet' }, question.data && (groups.length === 0 ? hasNone && words.none
            : question.data.runs.length === MostRuns ? words.latest(number(MostRuns)) : words.scope)),
          h('select', { 'aria-label': words.span, onchange: chooseSpan },
            Spans.map(span => h('option', { value: span, selected: span === days }, text.time.days(span))))),
        question.error && h('p', { class: 'error', role: 'alert' }, question.error),
        drawProblems(problems),
        h('div', { id: 'failures' }, groups.map(group => drawGroup(group, after))),
        found.length > GroupsShown && h('p', { class: 'quiet' }, text.others(number(found.length - GroupsShown))),
        question.data?.complete === false && h('p', { class: 'quiet' }, text.runs.forgotten),
      ];
    },
  };
}

/** @param {Run} example @returns {import('../parts/findings.js').Problem} */
const lineOfRetrying = example => ({
  key: 'retrying',
  title: text.failures.retrying,
  details: h('p', { class: 'quiet' }, text.failures.notFailedYet, linkTo(example), ' · ', errorOf(example)),
  buttons: drawLink('/runs?status=retrying', problemWords.pages.runs),
  isNotice: true,
});

/**
 * Periodic tasks that need a repair come first, and then what concerns most tasks.
 * @param {Run[]} runs Newest first.
 */
function groupsOf(runs) {
  /** @type {Map<string, Group>} */
  const groups = new Map();
  const families = Map.groupBy(runs, run => run.family);
  for (const run of runs) {
    // The response for an order has its number, so only the kind of error counts. Tasks whose names have nothing in
    // common go by their host.
    const host = run.url.match(/\/\/(?:[^/?]*@)?([^/?#]*)/)?.[1] ?? text.runs.earlierUrl;
    const subject = run.family && Number(families.get(run.family)?.length) > 1 ? run.family : host;
    const key = `${subject} ${run.family ? run.error_kind : failureOf(run)} ${isOver(run)}`;
    /** @type {Group} */
    const group = groups.get(key) ?? { key, subject, runs: [], latest: new Map() };
    groups.set(key, group);
    group.runs.push(run);
    if (!group.latest.has(run.task_id ?? '')) group.latest.set(run.task_id ?? '', run);
  }
  const urgent = new Set([...groups.values()]
    .filter(group => group.runs.some(run => run.type === Repeating && needsRepair(run))));
  return [...groups.values()].sort((one, other) => Number(urgent.has(other)) - Number(urgent.has(one))
    || other.latest.size - one.latest.size || one.key.localeCompare(other.key));
}

/** Such runs have groups of their own, so that dismissing them dismisses nothing else. @param {Run} run */
const isOver = run => run.caution === 'past_deadline';

/** One run of a chain gets the choices for its next steps, as on the page of its task. @param {Run[]} runs */
async function dismissRuns(runs) {
  /** @type {Task | false} */
  const task = runs.length === 1 && await get('queryTask', { task_id: runs[0].task_id });
  return task && (task.followers || task.predecessor) ? dismiss(task, runs) : changeMany('dismiss', { runs });
}

/** @param {Group} group @param {import('../parts/remedies.js').After} after */
function drawGroup({ key, subject, runs, latest }, after) {
  const words = text.failures;
  const last = runs[0];
  const times = runs.map(run => Number(run.end_time));
  const tasks = number(latest.size);
  const open = runs.filter(needsRepair);
  const isOne = open.length === 1;
  const dismissed = runs.filter(run => run.dismissed).length;
  return h('section', { key, class: 'group' },
    h('header', {},
      h('div', {},
        h('h2', {}, subject, ' ',
          h('span', { class: dismissed < runs.length ? 'error' : 'quiet' }, errorOf(last))),
        h('p', { class: 'quiet' }, words.extent(number(runs.length), tasks), runs.length > 1
          ? [words.since, time(Math.min(...times)), words.last, time(Math.max(...times))]
          : [words.at, time(last.end_time), words.scheduled, time(last.scheduled_time)],
        dismissed > 0 && ` · ${number(dismissed)} ${text.outcome.dismissed}`)),
      may.operate && open.length > 0 && h('div', { class: 'buttons' },
        isOne ? drawAction(after, text.action.retry, () => retry(open[0], open[0]))
          : !isOver(last) && drawAction(after, words.retryAll, () => changeMany('retry', { runs: open })),
        drawAction(after, isOne ? text.action.dismiss : text.action.dismissAll,
          () => dismissRuns(open)))),
    last.answer && runs.length > 1 && h('p', { class: 'quiet' }, words.answerFor, linkTo(last, last.scheduled_time)),
    last.answer && h('pre', { tabindex: 0 }, last.answer),
    h('ul', { class: 'names' },
      [...latest.values()].slice(0, NamesShown)
        .map(run => h('li', { key: run.task_id }, linkTo(run, run.scheduled_time))),
      latest.size > NamesShown && h('li', { class: 'quiet' }, text.others(number(latest.size - NamesShown)))));
}
