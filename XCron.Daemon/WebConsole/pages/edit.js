// A new task, or one that is edited: a form that says at once what it means, beside the request that it makes.

import { get, may, post, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, now, text } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { navigate, redraw } from '../core/router.js';
import { zone } from '../core/zones.js';
import { drawCurl } from '../parts/curl.js';
import { checkControls, choice, errorOf, input, reveal, select, textArea } from '../parts/form.js';
import { Explained, partsOf, ScheduleForm, withFormat } from '../parts/schedule-form.js';
import { applies, changesOf, moment, nameAt, requestOf, Unreadable, valuesOf } from '../parts/task-request.js';
import { words } from '../texts/edit.js';
import { mistakes } from '../texts/fields.js';

const Once = 2;
const FirstSchedule = '*/5 * * * *';

/** @param {unknown} failure @param {Form} form */
function explain(failure, { values: { kind } }) {
  if (failure instanceof Unreadable) {
    const { field } = failure;
    return { field, message: mistakes[field === 'body' || field === 'expect' ? field : 'pairs'] };
  }
  const format = kind === 'once' ? 'when' : kind === 'after' ? 'after' : 'format';
  return errorOf(failure, path => path === 'format' ? format : nameAt(path));
}

/** A deadline that suits most jobs, until the reader types another. */
const UsualDeadline = '1h';

/** A task that runs once should outlast a night in which its service is down. */
const UsualRetry = { for: 86_400 };

/** Milliseconds. What is only half typed is not yet wrong. */
const TypingPause = 200;

/** @typedef {import('../parts/form.js').Form} Form */

/** A whole minute, some ten minutes from now. */
const soon = () => Math.ceil(now() / 60 + 10) * 60;

/**
 * The API's own fields, as text; the parts of the format; and `when`: the moment of a task that runs once.
 * @param {any} task @returns {Record<string, string>}
 */
function formValuesOf(task) {
  const parts = { ...partsOf(task.format), ...task.type === Once && { kind: 'once' } };
  const format = parts.kind === 'repeating' ? task.format : FirstSchedule;
  return { ...valuesOf(task), ...parts, format, when: moment.show(task.next_run_time ?? soon()) };
}

/** @param {string} [id] The task to edit; none for a new one. @returns {import('../core/router.js').Page} */
export function open(id) {
  const queues = new Question('listQueues');
  const template = id ?? new URLSearchParams(location.search).get('from');
  let isLoaded = false;
  let explaining = 0;
  /** @type {any} What came back of the test call. */
  let tried = null;
  /** @type {Task | undefined} The task that is edited or duplicated. */
  let stored;

  /** @type {Form} */
  const form = {
    values: formValuesOf({ type: 1, format: FirstSchedule, timezone: zone(), name: may.names, retry: UsualRetry }),
    set(name, value) {
      const kind = name === 'format' ? partsOf(value).kind : 'repeating';
      form.values = { ...form.values, ...kind === 'repeating' ? { [name]: value } : partsOf(value) };
      form.error = null;
      redraw();
      if (kind === 'after') setTimeout(() => document.getElementById('after')?.focus());
      if (!Explained.includes(name)) return;
      clearTimeout(explaining);
      explaining = setTimeout(() => schedule.explain(), TypingPause);
    },
  };
  const schedule = new ScheduleForm(form, Boolean(id));
  let saved = form.values;

  const load = async () => {
    stored = await get('queryTask', { task_id: template });
    saved = formValuesOf(stored);
    form.values = id ? saved : { ...saved, name: may.names };
  };
  queues.ask();
  const loaded = Promise.all([template && load().catch(sayFailure), schedule.load()]).then(() => {
    isLoaded = true;
    redraw();
    return schedule.explain();
  });

  /** What is to be sent. @throws {Unreadable} */
  const request = () => {
    const [before, after] = [saved, form.values].map(values => requestOf(withFormat(values), stored));
    return id
      ? { call: 'updateTask', body: { task_id: id, ...changesOf(before, after) } }
      : { call: 'createTask', body: after };
  };

  /** @param {Event} event */
  const save = async event => {
    event.preventDefault();
    try {
      checkControls(event);
      const { call, body } = request();
      const answer = await post(call, body);
      if (answer.warnings) say(answer.warnings.join(' '), { kind: 'warning' });
      navigate(`/tasks/${id ?? answer.task_id}`);
    } catch (failure) {
      form.error = reveal(explain(failure, form));
      redraw();
    }
  };

  const test = async () => {
    const { method, url } = form.values;
    const question = { title: text.send.testTitle, loss: text.send.test(`${method} ${url}`), action: text.send.send };
    if (!await confirmLoss(question)) return;
    tried = { status: 'running' };
    redraw();
    try {
      const { name, callback = {} } = requestOf(form.values, stored);
      tried = await post('testCallback', { name, callback });
    } catch (failure) {
      tried = null;
      form.error = reveal(explain(failure, form));
    }
    redraw();
  };

  const drawRequest = () => {
    try {
      const { call, body } = request();
      return drawCurl(words.request, call, body);
    } catch (failure) {
      return h('p', { class: 'error' }, explain(failure, form).message);
    }
  };

  return {
    title: () => id ? words.change : words.title,
    refresh: () => loaded,
    // Nobody can type into the form before it is filled.
    draw: () => !may.write ? h('h1', {}, text.readOnly)
      : isLoaded && h('form', { class: 'beside edit', novalidate: true, onsubmit: save },
      h('div', {},
        h('h1', {}, id ? words.change : words.title),
        id && stored?.set && h('p', { class: 'warning' }, text.task.managed(stored.set)),
        schedule.draw(),
        input(form, 'url', { type: 'url', required: true, placeholder: 'https://shop.example/settle' }),
        h('div', { key: 'body', class: 'body' },
          textArea(form, form.values.sends, { class: 'code-input' }),
          choice(form, 'sends', words.sends, words.bodies)),
        h('div', { key: 'names', class: 'pair' },
          input(form, 'name', { placeholder: 'settlement', required: Boolean(may.names) },
            may.names && text.limited(may.names)),
          input(form, 'title')),
        applies('retry_for', withFormat(form.values)) && input(form, 'retry_for'),
        applies('done_within', withFormat(form.values))
          && [drawPromise(form), drawWatch(form, Boolean(saved.done_within || form.values.promise))],
        applies('in_order', withFormat(form.values))
          && drawOrder(form, saved.in_order === 'true' || form.values.promise === 'each'),
        drawSuccess(form, Boolean(saved.expect || saved.ok_status || saved.job_timeout)),
        drawOptions(form, queues.data?.queues ?? [], !id),
        h('div', { key: 'buttons', class: 'buttons' },
          h('button', { class: 'primary' }, id ? text.action.save : words.create),
          h('button', {
            type: 'button', disabled: !form.values.url || tried?.status === 'running', onclick: test,
          }, words.test),
          h('a', { class: 'button plain', href: id ? `/tasks/${id}` : '/tasks' }, text.cancel)),
        form.error && !form.error.field && h('p', { class: 'error', role: 'alert' }, form.error.message),
        h('div', { 'aria-live': 'polite' }, tried && drawTest(tried))),
      h('aside', {}, drawRequest())),
  };
}

/** What the target answered. @param {any} tried */
const drawTest = tried => [
  h('span', { class: `status ${tried.status}` },
    tried.error_text ?? tried.error ?? tried.http_status ?? text.outcome.running), ' ',
  tried.duration !== undefined && h('small', {}, duration(tried.duration)),
  tried.warning && h('p', { class: 'error' }, tried.warning),
  tried.answer && h('pre', { tabindex: 0 }, tried.answer),
];

/** One question in place of some options. The answer follows from the options, and sets them. @param {Form} form */
function drawPromise(form) {
  const { done_within, only_latest, in_order } = form.values;
  const promise = !done_within ? 'none' : only_latest === 'true' ? 'latest' : 'each';
  /** @type {Form['set']} */
  const set = (name, answer) => {
    form.set(name, answer);
    form.set('done_within', answer === 'none' ? '' : done_within || UsualDeadline);
    form.set('only_latest', String(answer === 'latest'));
    form.set('misfire', answer === 'each' ? 'fire_all' : 'fire_once');
    form.set('in_order', String(answer === 'each'));

    // The API refuses options that drop runs of a task in order, and needs without order.
    const fitting = answer === 'each' ? { overlap: 'queue', deadline: '' } : { needs: '' };
    for (const [option, value] of Object.entries(fitting)) form.set(option, value);
  };
  return h('div', { key: 'promise', class: 'field' },
    h('span', { 'aria-hidden': 'true' }, words.promise),
    choice({ values: { promise }, set }, 'promise', words.promise, words.promises),
    h('small', {}, words.promiseEffects[promise === 'each' && in_order !== 'true' ? 'unordered' : promise]));
}

/** @param {Form} form @param {boolean} isInUse */
const drawWatch = (form, isInUse) => h('details', { key: 'watch', open: isInUse },
  h('summary', {}, words.watch),
  h('div', { class: 'options' },
    input(form, 'done_within', { placeholder: '5h' }),
    form.values.done_within && select(form, 'only_latest', ['false', 'true'], words.mustSucceed)));

/** @param {Form} form @param {boolean} isInUse */
const drawOrder = (form, isInUse) => h('details', { key: 'order', open: isInUse },
  h('summary', {}, words.order),
  h('div', { class: 'options' },
    select(form, 'in_order', ['false', 'true'], words.orders),
    input(form, 'needs', { placeholder: 'pay/reconcile' })));

/** @param {Form} form @param {boolean} isInUse */
const drawSuccess = (form, isInUse) => h('details', { key: 'success', open: isInUse },
  h('summary', {}, words.success),
  h('div', { class: 'options' },
    input(form, 'job_timeout'),
    input(form, 'heartbeat'),
    select(form, 'must_report', ['false', 'true'], words.reports),
    input(form, 'ok_status', { placeholder: '302, 409' }),
    textArea(form, 'expect', { class: 'code-input', rows: 2 })));

/** @param {Form} form @param {Queue[]} queues @param {boolean} isNew */
function drawOptions(form, queues, isNew) {
  const whole = { type: 'number', min: 1, step: 1 };
  const clock = { type: 'datetime-local', step: 1 };
  const values = withFormat(form.values);
  return h('details', { key: 'options' },
    h('summary', {}, words.more),
    h('div', { class: 'options' },
      select(form, 'method', ['POST', 'PUT', 'PATCH', 'DELETE', 'GET']),
      input(form, 'timeout'),
      [
        input(form, 'max_attempts', whole),
        input(form, 'deadline'),
        input(form, 'min_backoff'),
        input(form, 'max_backoff'),
        select(form, 'misfire', ['fire_once', 'skip', 'fire_all'], words.misfires),
        select(form, 'overlap', ['queue', 'skip', 'allow'], words.overlaps),
        input(form, 'start_at', clock),
        input(form, 'end_at', clock),
        input(form, 'max_runs', whole),
        input(form, 'jitter'),
      ].filter(({ key = '' }) => applies(key, values)),
      input(form, 'keep_runs', whole),
      select(form, 'alert', ['true', 'false'], words.alerts),
      isNew && select(form, 'paused', ['false', 'true'], words.starts),
      input(form, 'queue', { list: 'known-queues' }),
      h('datalist', { id: 'known-queues' }, queues.map(({ name }) => h('option', { value: name }))),
      textArea(form, 'headers', { class: 'code-input', rows: 2, placeholder: 'Authorization: Bearer …' }),
      textArea(form, 'tags', { class: 'code-input', rows: 2, placeholder: 'team: payments' })));
}
