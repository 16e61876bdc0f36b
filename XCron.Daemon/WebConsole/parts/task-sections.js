// The sections of a task's form, in the order of a person's questions: when, what to call, and what if it fails.

import { may } from '../core/api.js';
import { h } from '../core/elements.js';
import { text } from '../core/language.js';
import { words } from '../texts/edit.js';
import { choice, input, select, textArea } from './form.js';
import { timeInput } from './schedule-form.js';
import { applies } from './task-request.js';
import { answerIn, answersFor, formValuesOf, withFormat, zoneIn } from './task-values.js';

/** @typedef {import('./form.js').Form} Form */
/** @typedef {import('./task-request.js').Values} Values */
/** @typedef {import('../core/elements.js').Content} Content */
/** @typedef {import('../core/elements.js').Description} Description */

/** A deadline that suits most jobs, until the reader types another. */
const UsualDeadline = '1h';

const Whole = { type: 'number', min: 1, step: 1 };
const Lines = { class: 'code-input', rows: 2 };

/** They have no effect on a task in order, or the API refuses them. */
const DropRuns = ['misfire', 'overlap', 'deadline'];

const Usual = formValuesOf({ format: '' });

/** @param {string} title @param {Content[]} children */
const section = (title, ...children) => h('section', { key: title }, h('h2', {}, title), children);

/** @param {Form} form @param {Description[]} fields */
function thatApply(form, fields) {
  const task = withFormat(form.values);
  return fields.filter(({ key = '' }) => applies(key, task));
}

/**
 * Options that few tasks need. They start unfolded if the stored task has one of them.
 * @param {string} title @param {Values} saved @param {Description[]} fields
 */
function folded(title, saved, fields) {
  const isInUse = fields.some(({ key = '' }) => saved[key] !== Usual[key]);
  return fields.length > 0
    && h('details', { key: title, open: isInUse }, h('summary', {}, title), h('div', { class: 'options' }, fields));
}

/** @param {Form} form @param {Values} saved @param {Content} schedule */
export function drawWhen(form, saved, schedule) {
  const inZone = words.inZone(zoneIn(form.values));
  const isInOrder = answerIn(form.values) === 'each';
  const limits = thatApply(form, [
    timeInput(form, 'start_at', {}, inZone),
    timeInput(form, 'end_at', {}, inZone),
    input(form, 'max_runs', Whole),
    input(form, 'jitter'),
    select(form, 'misfire', ['fire_once', 'skip', 'fire_all'], words.misfires),
    select(form, 'overlap', ['queue', 'skip', 'allow'], words.overlaps),
    input(form, 'deadline'),
  ]).filter(({ key = '' }) => !(isInOrder && DropRuns.includes(key)));
  return section(words.when, schedule, folded(words.limits, saved, limits));
}

/** @param {Form} form @param {Values} saved */
export const drawCall = (form, saved) => section(words.call,
  h('div', { class: 'target' },
    select(form, 'method', ['POST', 'PUT', 'PATCH', 'DELETE', 'GET']),
    input(form, 'url', { type: 'url', required: true, placeholder: 'https://shop.example/settle' })),
  textArea(form, 'headers', { ...Lines, placeholder: 'Authorization: Bearer …' }),
  h('div', { class: 'body' },
    textArea(form, form.values.sends, { class: 'code-input' }),
    choice(form, 'sends', words.sends, words.bodies)),
  folded(words.success, saved, thatApply(form, [
    input(form, 'job_timeout'),
    input(form, 'heartbeat'),
    select(form, 'must_report', ['', 'true', 'false'], words.reports),
    input(form, 'ok_status', { placeholder: '302, 409' }),
    textArea(form, 'expect', Lines),
  ])));

/** @param {Form} form @param {Values} saved */
export function drawFailure(form, saved) {
  const answer = answerIn(form.values);
  const retryHint = form.values.kind === 'once' ? words.retryOnce : answer === 'each' ? words.retryInOrder : '';
  const isOptional = answer === 'latest';
  return section(words.failure,
    h('div', { key: 'times', class: 'pair' }, input(form, 'timeout'), input(form, 'retry_for', {}, retryHint)),
    answersFor(form.values).length > 1 && drawAnswers(form, saved),
    answer !== 'none' && h('div', { key: 'deadline', class: 'pair' },
      thatApply(form, [
        input(form, 'done_within', { required: !isOptional, placeholder: '5h' }, isOptional ? words.latestWithin : ''),
      ]),
      answer === 'each' && input(form, 'needs', { placeholder: 'pay/reconcile' })),
    folded(words.attempts, saved, thatApply(form, [
      input(form, 'max_attempts', Whole, answer === 'each' ? words.attemptsInOrder : ''),
      input(form, 'min_backoff'),
      input(form, 'max_backoff'),
      select(form, 'alert', ['true', 'false'], words.alerts),
    ])));
}

/** The one question that stands for done_within, only_latest and in_order. @param {Form} form @param {Values} saved */
function drawAnswers(form, saved) {
  const hasOneAttempt = applies('max_attempts', form.values) && Number(form.values.max_attempts) === 1;
  const effects = {
    none: (form.values.alert === 'true' ? words.alerted : '') + words.unwatched,
    each: hasOneAttempt ? words.waitsForPerson : words.neverGivesUp,
    unordered: words.staysOutstanding,
    latest: words.isMadeUpFor,
  };

  /** A deadline that was proposed for another answer does not stay with the stored one. @param {string} answer */
  const choose = answer => {
    form.set('promise', answer);
    if (['each', 'unordered'].includes(answer) && !form.values.done_within) form.set('done_within', UsualDeadline);
    if (answer === 'latest' && saved.promise === answer) form.set('done_within', saved.done_within);
  };
  return h('fieldset', { key: 'promise', class: 'answers' },
    h('legend', {}, words.ifAllFail),
    answersFor(form.values).map(answer => h('label', { key: answer },
      h('input', {
        type: 'radio', name: 'promise', checked: answer === answerIn(form.values), onchange: () => choose(answer),
      }),
      h('span', {}, words.answers[answer]),
      h('small', {}, effects[answer]))));
}

/** @param {Form} form @param {Values} saved @param {Queue[]} queues @param {boolean} isNew */
export const drawNames = (form, saved, queues, isNew) => section(words.names,
  h('div', { class: 'pair' },
    input(form, 'name', { placeholder: 'settlement', required: Boolean(may.names) },
      may.names && text.limited(may.names)),
    input(form, 'title')),
  folded(words.more, saved, [
    input(form, 'queue', { list: 'known-queues' }),
    input(form, 'keep_runs', Whole),
    textArea(form, 'tags', { ...Lines, placeholder: 'team: payments' }),
    ...isNew ? [select(form, 'paused', ['false', 'true'], words.starts)] : [],
  ]),
  h('datalist', { id: 'known-queues' }, queues.map(({ name }) => h('option', { value: name }))));
