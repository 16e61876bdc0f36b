// An action for chosen tasks or runs, or for all that match a filter. This shows the node's plan, asks, and sends the
// plan back in one call. The node then leaves alone a task that was edited since, and a run that has failed since.

import { may, postLong } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, number, text, textOf } from '../core/language.js';
import { askFirst, confirmLoss, say, sayFailure, show } from '../core/notices.js';
import { zone } from '../core/zones.js';
import { words } from '../texts/bulk.js';
import { attempt, fieldsOfPause, firstOf, isPausedByRestore } from './actions.js';
import { causesOf } from './families.js';
import { askForNote } from './pause-note.js';
import { nameOf } from './runs.js';

/** From this many tasks on, the page says that the node is at work. */
const Many = 1000;

/** @typedef {'pause' | 'resume' | 'delete' | 'retry' | 'dismiss'} Action */
/** @typedef {Answers['changeTasks']} Answer */
/** @typedef {NonNullable<Answer['pauses']>[number]} Pause */
/** @typedef {import('./actions.js').Known} Known */

/**
 * @typedef {object} Selection It has tasks, runs or a filter.
 * @property {Known[]} [tasks]
 * @property {Run[]} [runs]
 * @property {Record<string, any>} [filter]
 * @property {Set<string>} [except] The ids of tasks that match the filter, and are left alone.
 * @property {Finding} [found] The problem that the filter is from.
 * @property {boolean} [asksForNote] Of a pause.
 */

/** @param {Action} action @param {Selection} selection @returns {Promise<boolean>} Whether a task has changed. */
export async function changeMany(action, selection) {
  // The undo of a pause must not resume a task that had been paused until some time.
  const tasks = selection.tasks?.filter(task => action !== 'pause' || !task.paused || isPausedByRestore(task));
  const repair = ['retry', 'dismiss'].includes(action) && { skip_healthy: true };
  const matching = { action, ...repair, ...fieldsOf({ ...selection, tasks }) };
  const task_ids = selection.except?.size ? await idsOf(matching, selection.except) : undefined;
  if (task_ids?.length === 0) {
    say(words.nothing, { kind: 'warning' });
    return false;
  }
  const request = task_ids ? { action, ...repair, task_ids } : matching;
  const plan = await postShown('changeTasks', { ...request, dry_run: true });
  const change = new Change(request, { ...selection, tasks }, plan);
  return change.run();
}

/** The tasks that a request would change, without some. @param {object} request @param {Set<string>} except */
async function idsOf(request, except) {
  /** @type {Answer} */
  const { task_ids = [] } = await postShown('changeTasks', { ...request, dry_run: true, list_ids: true });

  // An element begins with the id, and goes on with the revision of its task.
  return task_ids.map(element => element.match(/^\d+/)?.[0] ?? element).filter(id => !except.has(id));
}

/** @param {Selection} selection */
function fieldsOf({ tasks, runs, filter = {} }) {
  if (tasks) return { task_ids: tasks.map(task => task.task_id) };
  if (runs) return { run_ids: runs.map(idOf) };
  const given = Object.entries(filter).filter(([, value]) => value && value.length !== 0);
  return given.length > 0 ? Object.fromEntries(given) : { all_tasks: true };
}

/** A time that has had no run goes by the id that its run would get. @param {Run} run */
const idOf = run => run.run_id ?? `${run.task_id}-${Math.round(Number(run.scheduled_time) * 1000)}`;

class Change {
  #hasAsked = false;
  #rows;

  /** @type {Set<PlanPreview['runs'][number]>} */
  #done = new Set();

  /** @param {{ action: Action }} request @param {Selection} selection @param {Answer} plan */
  constructor(request, selection, plan) {
    this.request = request;
    this.action = request.action;
    this.selection = selection;
    this.plan = plan;
    this.words = words[request.action];

    /** @type {{ task_id: string }[]} */
    const rows = selection.tasks ?? selection.runs ?? [];
    this.#rows = new Map(rows.map(row => [row.task_id, row]));
  }

  /** What can be undone is done at once, if the reader has chosen each task. @returns {Promise<boolean>} */
  async run() {
    const { plan } = this;
    if (plan.changed === 0 || !plan.plan) {
      const why = this.#refusalsOf(plan).concat(plan.warnings ?? []).join(' · ') || words.nothing;
      say(plan.changed === 0 ? why : words.tooMany, { kind: 'warning' });
      return false;
    }

    if (this.action === 'pause') return this.#pause();
    if (this.action === 'resume') return this.#resume();
    const { runs } = this.selection;
    const { choice, note } = await this.#ask(() => ({
      note: this.action === 'dismiss' ? words.note : undefined,
      other: this.action === 'retry' && Boolean(runs) && may.write && words.withNewId,
    }));
    if (choice === 'other') return this.#repeat({ run_ids: runs?.map(idOf), unless_settled: true });
    return choice === 'yes' && this.#send({ ...this.request, plan: plan.plan, note: note || undefined });
  }

  async #pause() {
    const { tasks, asksForNote } = this.selection;
    const takesOver = Boolean(tasks?.some(isPausedByRestore));
    const fields = asksForNote ? await askForNote(this.#whatOf(this.plan), takesOver) : {};
    if (!fields || !tasks && !asksForNote && (await this.#ask()).choice !== 'yes') return false;

    // A resume is no undo for a task that was paused before, which only the rows show.
    const paused = tasks?.map(task => ({ ...task, paused: true }));
    const undo = () => changeMany('resume', { tasks: paused }).catch(sayFailure);
    return this.#send({ ...this.request, plan: this.plan.plan, ...fields }, tasks && !takesOver ? undo : undefined);
  }

  /** Of several pauses, only the one with the most tasks is chosen at first. */
  async #resume() {
    const { pauses = [], plan } = this.plan;
    const { tasks } = this.selection;
    if (pauses.length === 1 && this.plan.preview?.runs.length) {
      const { choice } = await this.#ask(() => ({ fields: this.#drawRestored(), lines: [] }));
      return choice === 'yes' && await this.#dismissDone() && this.#send({ ...this.request, plan });
    }

    if (pauses.length === 1) {
      const needsQuestion = !tasks || pauses[0].pause_note;
      if (needsQuestion && (await this.#ask(() => ({ subject: pauses.map(describe) }))).choice !== 'yes') return false;
      const paused = tasks?.filter(task => task.paused).map(task => task.task_id);
      return this.#send({ ...this.request, plan }, paused && (() => pauseAgain(paused, pauses[0])));
    }

    const chosen = new Set(pauses.slice(0, 1));

    /** @param {Pause} pause */
    const drawChoice = pause => h('label', { class: 'check' },
      h('input', {
        type: 'checkbox', checked: chosen.has(pause), onclick: () => chosen.delete(pause) || chosen.add(pause),
      }),
      describe(pause));
    const { choice } = await this.#ask(() => ({
      title: this.words.title(words.tasks(number([...chosen].reduce((sum, pause) => sum + (pause.count ?? 0), 0)))),
      loss: this.words.loss + words.choosePauses,
      fields: [pauses.map(drawChoice), this.#drawRestored()],
      isBlocked: chosen.size === 0,
      lines: [],
      warning: false,
    }));
    if (choice !== 'yes' || !await this.#dismissDone()) return false;

    const plans = chosen.size === pauses.length ? [plan] : [...chosen].map(pause => pause.plan);
    return (await Promise.all(plans.map(one => this.#send({ action: 'resume', plan: one })))).includes(true);
  }

  /** The runs that may have been sent since the backup. The reader ticks those that have succeeded. */
  #drawRestored() {
    const runs = this.plan.preview?.runs ?? [];
    const done = this.#done;
    return runs.length > 0 && [
      h('p', {}, words.tickDone),
      runs.map(run => h('label', { class: 'check' },
        h('input', { type: 'checkbox', checked: done.has(run), onclick: () => done.delete(run) || done.add(run) }),
        [this.#nameOf(run), dateAndClock(Number(run.scheduled_time)), zone()].join(' · '))),
    ];
  }

  /** Nothing is resumed unless all of them are dismissed. */
  async #dismissDone() {
    for (const { task_id, scheduled_time } of this.#done) {
      if (!await attempt('dismissRun', { task_id, scheduled_time, skip: true })) return false;
    }
    return true;
  }

  /** Sends the runs with new ids, which has a plan and a question of its own. @param {object} request */
  async #repeat(request) {
    /** @type {Answers['runFailed']} */
    const plan = await postShown('runFailed', { ...request, dry_run: true });
    const isWanted = await confirmLoss({
      title: words.repeat.title(words.runs(number(plan.started))),
      loss: words.repeat.loss,
      lines: this.#linesOf(plan.preview, plan.started),
      warning: words.repeat.twice,
      action: text.action.again,
      isBlocked: plan.started === 0,
    });
    if (!isWanted) return false;

    /** @type {Answers['runFailed']} */
    const result = await postShown('runFailed', { ...request, plan: plan.plan });
    const { started, errors, refused, warnings = [] } = result;
    const news = firstOf(errors.map(run => words.refused(run.run_id, run.message)), refused)
      .concat(warnings.filter(warning => !plan.warnings?.includes(warning)));
    say([words.repeat.done(words.runs(number(started))), ...news].join(' · '), { kind: news.length ? 'warning' : '' });
    return started > 0;
  }

  /** @param {() => Partial<import('../core/notices.js').Prompt>} [own] What differs from the usual question. */
  #ask(own) {
    const { plan, selection: { found } } = this;
    const names = plan.tasks.map(task => this.#nameOf(task));
    const items = plan.runs ? this.#linesOf(plan.preview, plan.runs) : plan.changed > 1 && firstOf(names, plan.changed);
    const warning = this.#refusalsOf(plan).concat(plan.warnings ?? []).join(' ');
    this.#hasAsked = true;
    return askFirst(() => ({
      title: this.words.title(this.#whatOf(plan)),
      loss: [this.words.loss, ...plan.preview?.effects ?? []].join(' '),
      lines: [...found ? causesOf(found) : [], ...items || []],
      warning,
      action: this.words.button,
      isSafe: !['dismiss', 'delete'].includes(this.action) && !warning,
      ...own?.(),
    }));
  }

  /**
   * The runs, under what their service may have done.
   * @param {PlanPreview | undefined} preview @param {number} count
   */
  #linesOf(preview, count) {
    const runs = preview?.runs ?? [];
    const groups = Map.groupBy(runs, run => run.left_out ? words.leftOut : textOf(text.work, run.work ?? 'unknown'));
    const others = count - runs.filter(run => !run.left_out).length;
    const lines = [...groups].flatMap(([heading, some]) => [
      h('strong', {}, heading),
      ...some.map(run => [this.#nameOf(run), dateAndClock(Number(run.scheduled_time)), zone(), run.work_detail]
        .filter(Boolean).join(' · ')),
    ]);
    return others > 0 ? [...lines, text.others(number(others))] : lines;
  }

  /** The node goes on if the page is closed. @param {object} request @param {() => unknown} [undo] */
  async #send(request, undo) {
    const { changed, unchanged, refused } = this.plan;

    /** @type {Answer} */
    const result = await postShown('changeTasks', request, changed + unchanged + refused);
    const shown = this.#hasAsked ? this.plan.warnings ?? [] : [];
    const fewer = (this.plan.runs ?? 0) - (result.runs ?? 0);
    const news = [
      fewer > 0 && words.fewer(number(fewer)),
      result.runs_now && words.starting(number(result.runs_now)),
      ...this.#refusalsOf(result),
      ...firstOf(result.warnings?.filter(warning => !shown.includes(warning)) ?? []),
    ].filter(Boolean);
    say([this.words.done(this.#whatOf(result)), ...news].join(' · '), {
      kind: news.length > 0 ? 'warning' : '',
      stays: news.length > 0 || result.changed > 1,
      undo: result.changed > 0 ? undo : undefined,
    });
    return result.changed > 0;
  }

  /** @param {Answer} answer */
  #refusalsOf({ errors, refused }) {
    return firstOf(errors.map(task => words.refused(this.#nameOf(task), task.message)), refused);
  }

  /** @param {Answer} answer */
  #whatOf({ changed, runs = 0, tasks }) {
    if (['retry', 'dismiss'].includes(this.action)) return words.runs(number(runs));
    return changed === 1 ? this.#nameOf(tasks[0]) : words.tasks(number(changed));
  }

  /** A row also has the title and the URL. @param {{ task_id: string }} task */
  #nameOf(task) {
    return nameOf(this.#rows.get(task.task_id) ?? task);
  }
}

/**
 * Posts a long call, and shows how far it has come.
 * @param {string} call @param {object} request @param {number} [total] For a change: how many tasks it goes through.
 */
function postShown(call, request, total = 0) {
  let close = total < Many ? undefined : show(words.working, { stays: true });
  return postLong(call, request, tasks => {
    close?.();
    const progress = total ? `${words.progress(number(tasks), number(total))} ${words.working}` : '';
    close = show(progress || words.checked(number(tasks)), { stays: true });
  }).finally(() => close?.());
}

/** @param {Pause} pause */
const describe = ({ count = 0, paused_by: by, pause_user: user, pause_note: note, paused_until: end, pause_time }) => [
  words.tasks(number(count)),
  by && words.pausedBy(user ?? by),
  pause_time && dateAndClock(Number(pause_time)),
  end && words.until(dateAndClock(Number(end))),
  note && `“${note}”`,
].filter(Boolean).join(' · ');

/** Gives the tasks their note and their end again. @param {string[]} task_ids @param {Pause} pause */
async function pauseAgain(task_ids, pause) {
  const result = await attempt('changeTasks', { action: 'pause', task_ids, ...fieldsOfPause(pause) });
  if (result) say(text.done.paused(words.tasks(number(result.changed))));
}
