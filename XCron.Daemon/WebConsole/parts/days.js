// The scheduled times of one task: the one that the reader has chosen, and a strip of days.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import {
  clock, clockWithSeconds, date, dateAndClock, now, number, text, textOf, time,
} from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { words } from '../texts/outstanding.js';
import { isPausedByRestore, workOf } from './actions.js';
import { dismiss, retry, runAgain } from './on-demand.js';
import { drawRemedies } from './remedies.js';
import { covers, drawLog, drawOwnBody, drawWorker, runAt } from './run-list.js';
import {
  drawMissed, drawStatus, errorOf, isBodyForgotten, isManual, isRetriable, needsRepair, statusOf,
} from './runs.js';

const LatestTimes = 16;
const OldestTimes = 8;

/** @typedef {import('../pages/task.js').View} View */

/** @extends {Question<'runAt'>} */
class RunAt extends Question {
  /** @override @param {Record<string, any>} parameters */
  async *answers({ task: { task_id, watched, in_order, paused }, unix }) {
    const found = await runAt(task_id, unix, watched);
    if (in_order && !found.run) {
      const { runs } = await get('listRuns', { task_id, status: 'due', since: unix, limit: LatestTimes });
      found.run = runs.find((/** @type {Run} */ run) => covers(run, unix));
    }
    const filter = { task_id, status: 'waiting', since: unix, limit: 1 };
    const [waiting] = paused && !found.run ? (await get('listRuns', filter)).runs : [];
    yield { ...found, waits: Boolean(waiting && covers(waiting, unix)) };
  }
}

/** @param {View} view */
export function openDays(view) {
  const chosen = new RunAt('runAt', 800);
  release('days');

  return {
    /** @param {Task} task @param {'ask' | 'refresh'} how */
    load: async (task, how) => view.chosen && chosen[how]({ task, unix: view.chosen }),

    /** @param {Task} task @param {Run[] | null} runs Its history, unless the grid shows that. @param {Run[]} owed */
    draw: (task, runs, owed) => [
      view.chosen && chosen.error && h('p', { class: 'error' }, chosen.error),
      task.watched && runs && drawStrip(timesOf(runs, owed), view),
      view.chosen && chosen.data && drawChosen(task, chosen.data, owed, view),
    ],
  };
}

/**
 * One row for each of the latest scheduled times and of the first outstanding ones, oldest first.
 * @param {Run[]} runs Newest first. @param {Run[]} owed Oldest first.
 */
function timesOf(runs, owed) {
  // The last row of a time wins: an outstanding one, then the latest run, and only then a skip.
  const { skipped = [], sent = [] } = Object.groupBy(runs, run => run.status === 'skipped' ? 'skipped' : 'sent');
  const byTime = new Map([...skipped, ...sent.toReversed(), ...owed].map(run => [Number(run.scheduled_time), run]));
  const listed = new Set(owed.slice(0, OldestTimes));
  const all = [...byTime].sort(([one], [other]) => one - other).map(([, run]) => run);
  const isShown = (/** @type {number} */ place) => place >= all.length - LatestTimes || listed.has(all[place]);
  return all.flatMap((run, place) => isShown(place) ? { ...run, isBeforeGap: !isShown(place + 1) } : []);
}

/** @param {ReturnType<typeof timesOf>} all @param {View} view */
function drawStrip(all, view) {
  const times = holdStill('days', all, run => run.scheduled_time, 'main');
  const { chosen } = view;
  const marked = chosen
    && (times.find(run => +run.scheduled_time === +chosen) ?? times.find(run => covers(run, chosen)));

  /** @param {Run} run */
  const drawTime = run => {
    const unix = Number(run.scheduled_time);
    return h('button', {
      key: run.scheduled_time, class: run.cause ? 'outstanding' : statusOf(run), 'aria-pressed': String(run === marked),
      title: dateAndClock(unix), onclick: () => view.choose(run === marked ? null : run.scheduled_time),
    }, (unix % 60 > 0 ? clockWithSeconds : clock)(unix),
    h('span', {}, run.cause && !run.end_time && !run.run_id ? words.outstanding
      : { ...text.state, ...text.outcome }[statusOf(run)],
      Number(run.missed) > 1 && ` ×${number(Number(run.missed))}`));
  };

  return times.length > 0 && h('section', { key: 'days' },
    h('h2', {}, words.days),
    h('ol', { class: 'days' }, [...Map.groupBy(times, run => date(Number(run.scheduled_time)))]
      .map(([day, runs]) => h('li', { key: day }, h('small', {}, day),
        runs.map(run => [drawTime(run), run.isBeforeGap && h('span', { class: 'gap quiet' }, '…')])))));
}

/**
 * What became of one scheduled time, also if it has no run of its own.
 * @param {Task} task @param {Answers['runAt']} found @param {Run[]} owed @param {View} view
 */
function drawChosen(task, { unix, run, isForgotten, waits }, owed, view) {
  const debt = owed.findLast(run => covers(run, unix));
  const wanted = { ...run, scheduled_time: unix, missed: undefined };
  const isComing = Number(unix) > now();
  const mayBeSent = waits && isPausedByRestore(task) && Number(unix) <= Number(task.pause_time);

  /** @param {typeof retry} action @param {string} label */
  const drawButton = (action, label) => h('button', { onclick: () => view.after(action(task, wanted)) }, label);

  // A follower gets its run from its predecessor, so a missing run is no reason to start one.
  const buttons = debt ? drawRemedies(task, debt, view.after)
    : run && isBodyForgotten(run) ? null
    : run?.status === 'ok' ? may.write && drawButton(runAgain, text.action.again)
    : run && statusOf(run) === 'retrying' ? drawRemedies(task, run, view.after)
    : task.in_order && run?.repair === 'wait' ? drawButton(() => dismiss(task, [wanted]), text.action.dismiss)
    : run ? isRetriable(run) && (may.write || needsRepair(run)) && [
      drawButton(retry, run.dismissed ? text.action.sendAnyway : text.action.retry),
      needsRepair(run) && drawButton(() => dismiss(task, [wanted]), text.action.dismiss),
    ]
    : waits ? drawButton(() => dismiss(task, [wanted]), text.action.dismiss)
    : may.write && !isComing && !task.predecessor && task.type === 1 && !isManual(task)
      && drawButton(retry, text.send.makeUp);

  return h('section', { key: 'chosen', class: 'job chosen' },
    h('header', {},
      h('h2', {}, time(unix, dateAndClock)),
      h('button', { class: 'plain', 'aria-label': text.close, onclick: () => view.choose(null) }, '×')),
    debt ? h('p', { class: 'error' }, causeOf(debt), ' · ',
      text.runs.outstandingSince, time(debt.outstanding_since, dateAndClock))
      : run ? h('p', {}, drawStatus(statusOf(run)), run.error && [text.colon, errorOf(run)])
      : waits ? h('p', { class: 'quiet' }, mayBeSent ? words.mayBeSent : words.paused)
      : h('p', { class: 'quiet' }, isComing ? words.coming : isForgotten ? words.forgotten : words.noRun),
    run?.waits_for && h('p', {},
      words.waitsFor, run.waits_for.name, ' · ', time(run.waits_for.scheduled_time, dateAndClock)),
    run && Number(run.missed) > 1
      && h('p', { class: 'quiet' }, words.among, drawMissed(run, dateAndClock)),
    workOf(debt ? { work: debt.work } : run ?? {}).map(line => h('p', {}, line)),
    run?.message && h('p', { class: 'quiet' }, run.message),
    run && [drawOwnBody(run), drawWorker(run), run.answer && h('pre', { tabindex: 0 }, run.answer), drawLog(run, true)],
    may.operate && buttons && h('div', { class: 'buttons' }, buttons));
}

/** Why a run is outstanding. @param {Run} run */
function causeOf(run) {
  if (run.missed) return text.runs.tooOld;
  const detail = [run.work_detail, errorOf(run)].filter(Boolean).join(' · ');
  return (run.cause ? textOf(text.cause, run.cause) : '') + (detail && text.colon + detail);
}
