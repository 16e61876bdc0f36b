// Queues: what each lets through and what waits in it. One click pauses a queue, another lets it go on.

import { may, post, Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { number, text, time } from '../core/language.js';
import { confirmLoss, say } from '../core/notices.js';
import { holdStill, mayLeave, redraw } from '../core/router.js';
import { attempt, changeQueue, hasQueue, pauseQueue } from '../parts/actions.js';
import { checkControls, errorOf, input, mistakeAt, reveal } from '../parts/form.js';
import { drawStatus } from '../parts/runs.js';
import { words } from '../texts/queues.js';

/** The queue of tasks that name none: it has no limits and cannot be paused. */
const Default = 'default';

await loadStyles(new URL('queues.css', import.meta.url));

/** @returns {import('../core/router.js').Page} */
export function open() {
  const question = new Question('listQueues');

  /** The queue that is made or changed; null: none is. @type {import('../parts/form.js').Form | null} */
  let form = null;
  let isNew = false;
  let isUnused = false;

  /** The values with which the form has opened. @type {Record<string, string>} */
  let saved = {};

  /** @param {Queue} [queue] None to make a new one. */
  const edit = async queue => {
    if (!await mayLeave()) return;
    const values = saved = queue ? valuesOf(queue) : { queue_name: may.names };
    isNew = !queue;
    isUnused = queue?.tasks === 0;
    /** @type {import('../parts/form.js').Form} */
    const opened = form = {
      values,
      set(name, value) {
        opened.values = { ...opened.values, [name]: value };
        opened.error = null;
        redraw();
      },
    };
    redraw();
    document.getElementById(isNew ? 'queue_name' : 'max_per_second')?.focus();
  };

  const close = () => {
    form = null;
    redraw();
  };

  /** @param {Event} event */
  const save = async event => {
    event.preventDefault();
    const { queue_name: name, ...typed } = form?.values ?? {};
    try {
      checkControls(event);
      if (isNew && await hasQueue(name)) throw mistakeAt('queue_name', words.taken(name));

      // Somebody else may have changed the other limit since the form was opened.
      const limits = Object.entries(typed).filter(([field, value]) => value !== saved[field])
        .map(([field, value]) => [field, value ? Number(value) : null]);
      const fields = Object.fromEntries(limits);
      const { warnings } = await (isNew ? post('setQueue', { name, ...fields }) : changeQueue(name, fields));
      if (warnings) say(warnings.join(' '), { kind: 'warning' });
      form = null;
      await question.ask();
    } catch (failure) {
      if (form) form.error = reveal(errorOf(failure, path => path === 'name' ? 'queue_name' : path));
      redraw();
    }
  };

  /** @param {string} name @param {boolean} paused */
  const setPaused = (name, paused) => pauseQueue(name, paused).then(() => question.ask());

  const remove = async () => {
    const name = form?.values.queue_name ?? '';
    const asked = { title: text.remove.title(name), loss: words.loss, action: text.action.remove };
    if (!await confirmLoss(asked) || !await attempt('deleteQueue', { name })) return;
    form = null;
    say(text.done.removed(name));
    await question.ask();
  };

  /** @param {Queue} queue */
  const drawRow = queue => h('tr', { key: queue.name },
    h('td', {}, h('a', { class: 'name', href: `/tasks?queue=${encodeURIComponent(queue.name)}` }, queue.name)),
    h('td', { class: 'wide-only' }, limitsOf(queue)),
    h('td', {}, queue.paused && queue.waiting > 0
      ? h('span', { class: 'status late' }, words.held(number(queue.waiting)))
      : queue.paused ? drawStatus('paused') : number(queue.waiting),
    queue.expected_end && h('small', { class: 'quiet' }, words.until, time(queue.expected_end))),
    h('td', { class: 'wide-only' }, number(queue.running)),
    h('td', {}, drawCount(queue, queue.retrying ?? 0, 'retrying', 'status retrying')),
    h('td', {}, drawCount(queue, queue.failed, 'last_run_failed', 'error')),
    h('td', { class: 'wide-only' }, number(queue.tasks)),
    may.operate && h('td', {}, queue.name !== Default && h('div', { class: 'buttons' },
      h('button', { class: 'switch', onclick: () => setPaused(queue.name, !queue.paused) },
        queue.paused ? text.action.resume : text.action.pause),
      may.write && h('button', { onclick: () => edit(queue) }, text.action.edit))));

  const drawForm = () => form && h('form', { class: 'queue', novalidate: true, onsubmit: save },
    h('div', { class: 'options' },
      input(form, 'queue_name', { required: true, readonly: !isNew, placeholder: 'payments' }),
      input(form, 'max_per_second', { type: 'number', min: 0.01, step: 'any' }),
      input(form, 'max_concurrent', { type: 'number', min: 1, step: 1 })),
    form.error && !form.error.field && h('p', { class: 'error', role: 'alert' }, form.error.message),
    h('div', { class: 'buttons' },
      h('button', { class: 'primary' }, text.action.save),
      isUnused && h('button', { type: 'button', onclick: remove }, text.action.remove),
      h('button', { type: 'button', class: 'plain', onclick: close }, text.cancel)));

  return {
    title: () => text.queues.title,
    refresh: () => question.refresh(),
    hasDraft: () => form !== null && form.values !== saved,
    isPolled: true,
    draw() {
      const queues = holdStill('queues', question.data?.queues ?? [], queue => queue.name);
      return [
        h('header', { class: 'title' },
          h('div', {}, h('h1', {}, text.queues.title), h('p', { class: 'quiet' }, words.what)),
          may.write && !form && h('button', { onclick: () => edit() }, words.create)),
        question.error && h('p', { class: 'error', role: 'alert' }, question.error),
        drawForm(),
        question.data && queues.length === 0 && !form && h('p', { class: 'nothing' }, words.noQueues),
        queues.length > 0 && h('table', { id: 'queues' },
          h('thead', {}, h('tr', {},
            h('th', {}, text.tasks.name), h('th', { class: 'wide-only' }, words.limits), h('th', {}, words.waiting),
            h('th', { class: 'wide-only' }, words.running), h('th', {}, words.retrying), h('th', {}, words.failed),
            h('th', { class: 'wide-only' }, text.tasks.title), may.operate && h('td', {}))),
          h('tbody', {}, queues.map(drawRow))),
      ];
    },
  };
}

/**
 * A number that leads to the queue's tasks in a state.
 * @param {Queue} queue @param {number} count @param {string} state @param {string} look
 */
const drawCount = (queue, count, state, look) => count > 0
  ? h('a', { class: look, href: `/tasks?queue=${encodeURIComponent(queue.name)}&state=${state}` }, number(count))
  : number(0);

/** @param {Queue} queue */
function limitsOf({ max_per_second, max_concurrent }) {
  const limits = [
    max_per_second && words.perSecond(number(max_per_second)),
    max_concurrent && words.atOnce(number(max_concurrent)),
  ].filter(Boolean);
  return limits.length > 0 ? limits.join(', ') : h('span', { class: 'quiet' }, words.none);
}

/** @param {Queue} queue @returns {Record<string, string>} */
const valuesOf = ({ name, max_per_second, max_concurrent }) => ({
  queue_name: name, max_per_second: String(max_per_second ?? ''), max_concurrent: String(max_concurrent ?? ''),
});
