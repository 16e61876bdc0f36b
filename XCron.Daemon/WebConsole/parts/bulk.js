// An action for chosen tasks, or for all that match a filter. This shows the node's plan, asks, and reports.

import { h } from '../core/elements.js';
import { dateAndClock, number, text } from '../core/language.js';
import { askFirst, say } from '../core/notices.js';
import { words } from '../texts/bulk.js';
import { fieldsOfPause, firstOf, isPausedByRestore } from './actions.js';
import { carryOut, planOf } from './bulk-calls.js';
import { causesOf } from './families.js';
import { askForNote } from './pause-note.js';
import { nameOf } from './runs.js';

/** @typedef {import('./bulk-calls.js').Action} Action */
/** @typedef {import('./bulk-calls.js').Answer} Answer */
/** @typedef {import('./bulk-calls.js').Pause} Pause */

/**
 * @typedef {object} Selection It has either tasks or a filter.
 * @property {import('./actions.js').Known[]} [tasks]
 * @property {Record<string, any>} [filter]
 * @property {Finding} [found] The problem that the filter is from.
 * @property {boolean} [asksForNote] Of a pause.
 */

/** @typedef {{ listed: string[], fields?: object, undo?: () => unknown }} Decision */

/** @param {Action} action @param {Selection} selection @returns {Promise<boolean>} Whether a task has changed. */
export async function changeMany(action, selection) {
  const { tasks, filter = {} } = selection;

  // The undo of a pause must not resume a task that had been paused until some time.
  const wanted = tasks?.filter(task => action !== 'pause' || task.state !== 'paused' || isPausedByRestore(task));
  const plan = await planOf(action, wanted?.map(task => task.task_id) ?? filter);
  const change = new Change(action, selection, plan);
  if (plan.changed === 0) {
    say(change.refusalsOf(plan).concat(plan.warnings ?? []).join(' · ') || words.nothing, { kind: 'warning' });
    return false;
  }

  const decision = await change.decide();
  if (!decision) return false;

  // This state selects runs as well as tasks.
  const state = filter.state === 'retrying' && ['retry', 'dismiss'].includes(action) ? filter.state : undefined;
  const result = await carryOut(action, decision.listed, { state, ...decision.fields });
  change.report(result, decision.undo);
  return result.changed > 0;
}

class Change {
  #hasAsked = false;
  #rows;

  /** @param {Action} action @param {Selection} selection @param {Answer & { task_ids: string[] }} plan */
  constructor(action, selection, plan) {
    this.action = action;
    this.selection = selection;
    this.plan = plan;
    this.words = words[action];
    this.#rows = new Map(selection.tasks?.map(row => [row.task_id, row]));
  }

  /**
   * What can be undone is done at once, if the reader has chosen each task.
   * @returns {Promise<Decision | undefined>}
   */
  async decide() {
    if (this.action === 'pause') return this.#decidePause();
    if (this.action === 'resume') return this.#decideResume();
    const { choice, note } = await this.#ask(() => ({ note: this.action === 'dismiss' ? words.note : undefined }));
    return choice === 'yes' ? { listed: this.plan.task_ids, fields: { note: note || undefined } } : undefined;
  }

  /** @returns {Promise<Decision | undefined>} */
  async #decidePause() {
    const { tasks, asksForNote } = this.selection;
    const listed = this.plan.task_ids;
    const takesOver = Boolean(tasks?.some(isPausedByRestore));
    const fields = asksForNote ? await askForNote(this.#whatOf(this.plan), takesOver) : {};
    if (!fields || !tasks && !asksForNote && (await this.#ask()).choice !== 'yes') return undefined;

    // A resume is no undo for a task that was paused before, which only the rows show.
    const undo = () => changeMany('resume', { tasks: listed.map(one => this.#known({ task_id: idOf(one) })) });
    return { listed, fields, undo: tasks && !takesOver ? undo : undefined };
  }

  /**
   * Of several pauses, only the one with the most tasks is chosen at first.
   * @returns {Promise<Decision | undefined>}
   */
  async #decideResume() {
    const { pauses = [] } = this.plan;
    const chosen = new Set(pauses.slice(0, 1));
    const listed = () => [...chosen].flatMap(pause => pause.task_ids ?? []);
    const needsQuestion = !this.selection.tasks || pauses.length > 1 || pauses[0].pause_note;

    /** @param {Pause} pause */
    const drawChoice = pause => h('label', { class: 'check' },
      h('input', {
        type: 'checkbox', checked: chosen.has(pause), onclick: () => chosen.delete(pause) || chosen.add(pause),
      }),
      describe(pause));
    const choices = () => ({
      title: this.words.title(words.tasks(number(listed().length))),
      loss: this.words.loss + words.choosePauses,
      fields: pauses.map(drawChoice),
      isBlocked: chosen.size === 0,
      lines: [],
    });
    const only = () => ({ subject: pauses.map(describe) });
    if (needsQuestion && (await this.#ask(pauses.length > 1 ? choices : only)).choice !== 'yes') return undefined;
    return { listed: listed(), undo: () => pauseAgain([...chosen]) };
  }

  /** @param {() => Partial<import('../core/notices.js').Prompt>} [own] What differs from the usual question. */
  #ask(own) {
    const { plan, selection: { found } } = this;
    const names = plan.tasks.map(task => [nameOf(this.#known(task)), task.error].filter(Boolean).join(' · '));
    const warning = this.refusalsOf(plan).concat(plan.warnings ?? []).join(' ');
    this.#hasAsked = true;
    return askFirst(() => ({
      title: this.words.title(this.#whatOf(plan)),
      loss: this.words.loss,
      lines: [...found ? causesOf(found) : [], ...plan.changed > 1 || plan.runs ? firstOf(names, plan.changed) : []],
      warning,
      action: this.words.button,
      isSafe: !['dismiss', 'delete'].includes(this.action) && !warning,
      ...own?.(),
    }));
  }

  /** @param {Answer & { failure?: string }} result @param {() => unknown} [undo] */
  report(result, undo) {
    const shown = this.#hasAsked ? this.plan.warnings ?? [] : [];
    const news = [
      result.failure && words.stopped(result.failure),
      result.runs_now && words.starting(number(result.runs_now)),
      ...this.refusalsOf(result),
      ...firstOf(result.warnings?.filter(warning => !shown.includes(warning)) ?? []),
    ].filter(Boolean);
    say([this.words.done(this.#whatOf(result)), ...news].join(' · '), {
      kind: news.length > 0 ? 'warning' : '',
      stays: news.length > 0 || result.changed > 1,
      undo: result.changed > 0 ? undo : undefined,
    });
  }

  /** @param {Answer} answer */
  refusalsOf({ errors, refused }) {
    return firstOf(errors.map(task => words.refused(nameOf(this.#known(task)), task.message)), refused);
  }

  /** @param {Answer} answer */
  #whatOf({ changed, runs = 0, tasks }) {
    if (['retry', 'dismiss'].includes(this.action)) return words.runs(number(runs));
    return changed === 1 ? nameOf(this.#known(tasks[0])) : words.tasks(number(changed));
  }

  /** A row also has the title and the URL. @param {{ task_id: string }} task */
  #known(task) {
    return this.#rows.get(task.task_id) ?? task;
  }
}

/** @param {string} listed An element of task_ids in a plan. */
const idOf = listed => listed.split(':')[0];

/** @param {Pause} pause */
const describe = ({ count = 0, paused_by: by, pause_user: user, pause_note: note, paused_until: end }) => [
  words.tasks(number(count)),
  by && words.pausedBy(user ?? by),
  end && words.until(dateAndClock(Number(end))),
  note && `“${note}”`,
].filter(Boolean).join(' · ');

/** Gives each task its note and its end again. @param {Pause[]} pauses */
async function pauseAgain(pauses) {
  for (const pause of pauses) {
    const ids = (pause.task_ids ?? []).map(idOf);
    const { changed, failure } = await carryOut('pause', ids, fieldsOfPause(pause));
    if (failure) say(words.stopped(failure), { kind: 'warning' });
    else say(text.done.paused(words.tasks(number(changed))));
  }
}
