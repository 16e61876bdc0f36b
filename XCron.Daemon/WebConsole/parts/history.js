// Rows of the history: what became of a task that is gone, and the runs that a task no longer remembers.

import { get, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, text, time } from '../core/language.js';
import { words as changeWords } from '../texts/changes.js';
import { words } from '../texts/history.js';
import { drawNote, whoOf } from './changes.js';
import { drawLength, drawMissed, drawStatus, errorOf, statusOf, uniqueNameOf } from './runs.js';

const PageSize = 50;
const MaxInOneCall = 1000;

/** @param {PastRun | Run} run */
export const keyOf = run => `${run.task_id} ${run.run_id} ${run.scheduled_time} ${run.end_time} ${run.status}`;

/** @extends {Question<'listHistory'>} */
export class PastRuns extends Question {
  #size = PageSize;

  /** @type {Record<string, any>} */
  #filter = {};

  /** @param {number} [goodFor] Milliseconds. */
  constructor(goodFor = 5000) {
    super('listHistory', goodFor);
  }

  /** Whether the search has ended, and has found nothing. */
  get isEmpty() {
    return this.data?.runs.length === 0 && !this.data.next_cursor;
  }

  /**
   * `known` is the number of rows that the page shows already.
   * @override @param {Record<string, any>} parameters
   */
  async *answers(parameters) {
    const { known = 0, ...filter } = this.#filter = parameters;
    yield this.#read(filter, known + this.#size);
  }

  /**
   * The node ends each call after a second, also if it has found nothing yet. "More" allows twice as many calls.
   * @param {object} filter @param {number} limit
   */
  async #read(filter, limit) {
    /** @type {PastRun[]} */
    const runs = [];
    /** @type {Answers['listHistory'] | undefined} */
    let page;
    let calls = this.#size / PageSize + Math.floor(limit / MaxInOneCall);
    do {
      const size = Math.min(limit - runs.length, MaxInOneCall);
      page = await get('listHistory', { ...filter, limit: size, cursor: page?.next_cursor });
    } while (runs.push(...page?.runs ?? []) < limit && page?.next_cursor && --calls > 0);
    return { ...page, runs };
  }

  /** Draws nothing if the search has ended without rows. */
  drawFound() {
    const runs = this.data?.runs ?? [];
    return Boolean(runs.length > 0 || this.error || this.data?.next_cursor) && this.#draw(words.title, runs, true);
  }

  /** @param {Run[]} known The runs that the task remembers. */
  drawOlder(known) {
    const shown = new Set(known.map(keyOf));
    const runs = this.data?.runs.filter(run => !shown.has(keyOf(run))) ?? [];
    return this.isAnswered && this.#draw(words.older, runs, false);
  }

  /**
   * @param {string} title @param {PastRun[]} runs @param {boolean} showsTask
   */
  #draw(title, runs, showsTask) {
    return h('section', { key: 'history', id: 'history', class: 'chosen-runs' },
      h('h2', {}, title),
      this.error ? h('p', { class: 'error' }, this.error)
        : runs.length === 0 && !this.data?.next_cursor && h('p', { class: 'quiet' }, words.none),
      h('ol', { class: 'runs' }, runs.map(run => drawRow(run, showsTask))),
      this.drawEnd());
  }

  /**
   * What stands below the rows: a button for more, or why some may be missing.
   * @param {() => void} [onMore]
   */
  drawEnd(onMore) {
    const { next_cursor: hasMore, unfinished, complete, complete_since: since, warnings } = this.data ?? {};
    const showMore = () => {
      this.#size *= 2;
      this.ask(this.#filter, onMore);
    };
    return hasMore
      ? [
        unfinished && h('p', { class: 'warning more' }, words.unfinished),
        h('button', { class: 'more', onclick: showMore }, unfinished ? words.goOn : text.more),
      ]
      : complete === false && h('p', { class: 'quiet forgotten' },
        warnings?.[0] ?? (since ? [words.completeSince, time(since, dateAndClock)] : words.behind));
  }
}

/** Whether a row is about what a person did, and not about a run. @param {PastRun | Run} row */
export const isAct = row => row.status === 'deleted' || row.status === 'dismissed';

/** @param {PastRun | Run} row */
export const timeOfRow = row => isAct(row) ? row.end_time : row.scheduled_time;

/** A failure stays one, because its dismissal has a row of its own. @param {PastRun | Run} row */
export const drawRowStatus = row => row.status === 'deleted' ? h('span', { class: 'status' }, words.statuses.deleted)
  : drawStatus(row.status === 'failed' ? row.status : statusOf(row));

/** Beside an outcome, a bare "by" would seem to name its cause. @param {PastRun} run */
const byWhom = ({ status, by, user }) =>
  (status === 'ok' || status === 'failed' ? words.startedBy : changeWords.by)(whoOf(by, user));

/**
 * What came of a run, and who had a hand in it.
 * @param {PastRun & Run} run
 * @param {import('../core/elements.js').Content} [more] A further fact.
 */
export const drawFacts = (run, more) => [
  isAct(run)
    && [words.scheduled, time(run.scheduled_time, dateAndClock), run.dismissed_until && ` ${words.earlierToo}`],
  drawMissed(run, dateAndClock),
  run.error ? h('span', { class: run.status === 'failed' && 'error' }, errorOf(run))
    : run.message ?? (run.http_status && `HTTP ${run.http_status}`),
  (run.by || run.user) && [byWhom(run), drawNote(run.note)],
  more,
  run.repaired ? h('strong', {}, words.repaired)
    : run.status === 'failed' && run.dismissed && h('strong', {}, text.outcome.dismissed),
].filter(Boolean).map((fact, place) => [place > 0 && ' · ', fact]);

/**
 * @param {PastRun | Run} row @param {boolean} showsTask
 */
export function drawRow(row, showsTask) {
  const run = /** @type {PastRun & Run} */ (row);
  const when = time(timeOfRow(run), dateAndClock);
  return h('li', { key: keyOf(run) },
    showsTask && run.run_id ? h('a', { class: 'link', href: `/runs/${run.run_id}` }, when) : when,
    drawRowStatus(run),
    h('span', { class: 'result quiet' },
      showsTask && h('a', { class: 'name mark', href: `/tasks/${run.task_id}` }, uniqueNameOf(run)),
      drawFacts(run)),
    h('span', { class: 'quiet wide-only' }, run.attempt > 1 && text.task.attempt(run.attempt)),
    h('span', { class: 'quiet wide-only' }, !isAct(run) && drawLength(run)));
}
