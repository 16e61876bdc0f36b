// A new task, or one that is edited: a form that says at once what it means, beside the request that it makes.

import { ApiError, get, may, post, Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { duration, text } from '../core/language.js';
import { askFirst, confirmLoss, say } from '../core/notices.js';
import { navigate, redraw } from '../core/router.js';
import { readerZone } from '../core/zones.js';
import { drawCurl } from '../parts/curl.js';
import { checkControls, errorOf, reveal } from '../parts/form.js';
import { Explained, ScheduleForm } from '../parts/schedule-form.js';
import { switchBody, Unreadable } from '../parts/task-request.js';
import { drawCall, drawFailure, drawNames, drawWhen } from '../parts/task-sections.js';
import {
  controlAt, creationOf, differencesOf, dryRunOf, FirstSchedule, formValuesOf, nameFor, partsOf, rebase, updateOf,
  zoneIn,
} from '../parts/task-values.js';
import { words } from '../texts/edit.js';
import { fields, mistakes } from '../texts/fields.js';

await loadStyles(new URL('edit.css', import.meta.url));

/** @typedef {import('../parts/form.js').Form} Form */

/** Milliseconds. What is only half typed is not yet wrong. */
const TypingPause = 200;

/** The result of a test is about these values. */
const Tested = ['url', 'method', 'headers', 'sends', 'body', 'text', 'timeout', 'expect', 'ok_status'];

/** @param {string} [id] The task to edit; none for a new one. @returns {import('../core/router.js').Page} */
export function open(id) {
  const editor = new Editor(id);
  const template = id ?? new URLSearchParams(location.search).get('from');
  return {
    title: () => editor.title,
    zone: () => zoneIn(editor.values),
    refresh: () => editor.load(template),
    hasDraft: () => editor.hasDraft,
    draw: () => may.write ? editor.draw() : h('h1', {}, text.readOnly),
  };
}

/** @implements {Form} */
class Editor {
  values = formValuesOf({ type: 1, format: FirstSchedule, timezone: readerZone(), name: may.names });
  /** @type {Form['error']} */
  error = null;
  hasDraft = false;

  #saved = this.values;
  #queues = new Question('listQueues');
  #template = new Question('queryTask');
  #isLoaded = false;
  #explaining = 0;
  /** @type {any} What came back of the test call. */
  #tried = null;
  /** @type {Task | undefined} The task that is edited or duplicated. */
  #stored;

  /** @param {string} [id] */
  constructor(id) {
    this.id = id;
    this.title = id ? words.change : words.title;
    const dryRun = () => dryRunOf(this.#saved, this.values, id ? this.#stored : undefined);
    this.schedule = new ScheduleForm(this, Boolean(id), dryRun);
  }

  /**
   * Is called again until the node has answered.
   * @param {string | null} template The id of the task that fills the form.
   */
  async load(template) {
    if (this.#isLoaded) {
      if (!this.#queues.isCurrent) await Promise.all([this.#queues.ask(), this.schedule.load()]);
      return;
    }
    await Promise.all([
      this.#queues.ask(), template && this.#template.ask({ task_id: template }), this.schedule.load(),
    ]);
    const { data, refusal } = this.#template;
    if (template && !data && (refusal?.isOfNode ?? true)) return;
    if (data) this.#fill(data);
    else if (refusal) say(refusal.message, { kind: 'error' });
    this.#isLoaded = true;
    redraw();
    await this.schedule.explain();
  }

  /** @param {Task} task */
  #fill(task) {
    this.#stored = task;
    this.#saved = formValuesOf(task, Boolean(this.id));
    this.values = this.id ? this.#saved : { ...this.#saved, name: may.names };
  }

  /** @param {string} name @param {string} value */
  set(name, value) {
    const kind = name === 'format' ? partsOf(value).kind : 'repeating';
    const change = name === 'sends' ? switchBody(this.values, value) : { [name]: value };
    this.values = { ...this.values, ...kind === 'repeating' ? change : partsOf(value) };
    if (Tested.includes(name)) this.#tried = null;
    this.error = null;
    this.hasDraft = true;
    redraw();
    if (kind === 'after') setTimeout(() => document.getElementById('after')?.focus());
    if (!Explained.includes(name)) return;
    clearTimeout(this.#explaining);
    this.#explaining = setTimeout(() => this.schedule.explain(), TypingPause);
  }

  /** What is to be sent. @throws {Unreadable} */
  #request() {
    return this.id && this.#stored
      ? { call: 'updateTask', body: updateOf(this.#saved, this.values, this.#stored) }
      : { call: 'createTask', body: creationOf(this.values, this.#stored) };
  }

  /** @param {unknown} failure */
  #explain(failure) {
    if (failure instanceof Unreadable) {
      const { field, twice } = failure;
      if (twice) return { field, message: mistakes.twice(twice) };
      return { field, message: mistakes[field === 'body' || field === 'expect' ? field : 'pairs'] };
    }
    return errorOf(failure, path => controlAt(path, this.values));
  }

  /** @param {Event} event */
  #save = async event => {
    event.preventDefault();
    try {
      checkControls(event);

      // The zone of the chain may not be known yet.
      if (this.values.kind === 'after') await this.schedule.explain();
      const answer = await (this.id ? this.#update() : this.#create());
      if (!answer) return;
      if (answer.existing) say(words.exists, { kind: 'warning' });
      else if (answer.warnings?.length) say(answer.warnings.join(' '), { kind: 'warning' });
      this.hasDraft = false;
      await navigate(`/tasks/${this.id ?? answer.task_id}`);
    } catch (failure) {
      this.error = reveal(this.#explain(failure));
      redraw();
    }
  };

  /** Only a name makes a create safe to repeat. So a task gets one, and keeps it if the outcome is unknown. */
  async #create() {
    const { body } = this.#request();
    const name = body.name ?? nameFor(this.values);
    try {
      return await post('createTask', { ...body, name });
    } catch (failure) {
      const isRefused = failure instanceof ApiError && failure.field;
      if (!isRefused) this.values = { ...this.values, name };
      throw failure;
    }
  }

  /**
   * Asks first if the change has warnings, such as a second run today. After another person's edit, the form takes over
   * their changes, and says so before anything is saved.
   * @returns {Promise<any>} Nothing if the reader has said no.
   */
  async #update() {
    try {
      const body = { ...this.#request().body, if_revision: this.#stored?.revision };
      if (Object.keys(body).every(field => ['task_id', 'if_revision'].includes(field))) {
        say(words.unchanged);
        return {};
      }

      // A request that changes nothing gets the warnings that the task has anyway.
      const unchanged = { task_id: this.id, title: this.#stored?.title ?? null };
      const [all, standing] = await Promise.all([warningsOf(body), warningsOf(unchanged)]);
      const lines = all.filter(one => !standing.includes(one));
      const question = { title: words.saveTitle, loss: words.hasWarnings, lines, action: text.action.save };
      const start = startOf(lines);
      const { choice } = lines.length > 0 ? await askFirst({ ...question, other: start && words.beginOn(start) })
        : { choice: 'yes' };
      if (choice === 'other') {
        this.set('start_at', `${start}T00:00`);
        return await this.#update();
      }
      if (choice !== 'yes') return undefined;
      const answer = await post('updateTask', body);
      return { ...answer, warnings: answer.warnings?.filter((/** @type {string} */ one) => !lines.includes(one)) };
    } catch (failure) {
      if (!(failure instanceof ApiError) || failure.reason !== 'concurrent_change') throw failure;
      const before = this.#saved;
      this.#stored = await get('queryTask', { task_id: this.id });
      this.#saved = formValuesOf(this.#stored, true);
      this.values = rebase(this.values, before, this.#saved);
      const labels = differencesOf(before, this.#saved).flatMap(name => fields[name]?.label ?? []);
      throw new Error(words.editedMeanwhile(labels), { cause: failure });
    }
  }

  #test = async () => {
    const { method, url } = this.values;
    const question = { title: text.send.testTitle, loss: text.send.test(`${method} ${url}`), action: text.send.send };
    if (!await confirmLoss(question)) return;
    const running = this.#tried = { status: 'running' };
    redraw();
    try {
      const { name, callback = {} } = creationOf(this.values, this.#stored);
      const tried = await post('testCallback', { name, callback });
      if (this.#tried === running) this.#tried = tried;
      document.getElementById('tried')?.scrollIntoView({ block: 'nearest' });
    } catch (failure) {
      this.#tried = null;
      this.error = reveal(this.#explain(failure));
    }
    redraw();
  };

  /** Nobody can type into the form before it is filled. */
  draw() {
    if (!this.#isLoaded) return h('p', { class: 'error' }, this.#template.error);
    if (this.id && !this.#stored) return h('h1', { class: 'nothing' }, words.notLoaded);
    const set = this.id && this.#stored?.set;
    return h('form', { class: 'beside edit', novalidate: true, onsubmit: this.#save },
      h('div', {},
        h('h1', {}, this.title),
        set && h('p', { class: 'warning' }, text.task.managed(set)),
        drawWhen(this, this.#saved, this.schedule.draw()),
        drawCall(this, this.#saved),
        drawFailure(this, this.#saved),
        drawNames(this, this.#saved, this.#queues.data?.queues ?? [], !this.id),
        this.#drawButtons()),
      h('aside', {},
        h('div', { id: 'tried', 'aria-live': 'polite' }, this.#tried && drawTest(this.#tried)),
        this.#drawRequest()));
  }

  #drawButtons() {
    const { id, error } = this;
    const mayTest = this.values.url && this.#tried?.status !== 'running';
    return h('div', { key: 'buttons', class: 'submit' },
      error && !error.field && h('p', { class: 'error', role: 'alert' }, error.message),
      h('div', { class: 'buttons' },
        h('button', { class: 'primary' }, id ? text.action.save : words.create),
        h('button', { type: 'button', disabled: !mayTest, onclick: this.#test }, words.test),
        h('a', { class: 'button plain', href: id ? `/tasks/${id}` : '/tasks' }, text.cancel)));
  }

  #drawRequest() {
    try {
      const { call, body } = this.#request();
      return drawCurl(words.request, call, body);
    } catch (failure) {
      return h('p', { class: 'error' }, this.#explain(failure).message);
    }
  }
}

/** What the target answered. @param {any} tried */
const drawTest = tried => [
  h('h2', {}, words.tested),
  h('p', {},
    h('span', { class: `status ${tried.status}` },
      tried.error_text ?? tried.error ?? tried.http_status ?? text.outcome.running), ' ',
    tried.duration !== undefined && h('small', {}, duration(tried.duration))),
  tried.warning && h('p', { class: 'error' }, tried.warning),
  tried.answer && h('pre', { tabindex: 0 }, tried.answer),
];

/** The day that a warning proposes as the start, against a second run today. @param {string[]} warnings */
const startOf = warnings => warnings.join(' ').match(/(\d{4}-\d\d-\d\d) 00:00("\.|。)/)?.[1];

/** @param {object} update @returns {Promise<string[]>} */
async function warningsOf(update) {
  return (await post('updateTask', { ...update, dry_run: true })).warnings ?? [];
}
