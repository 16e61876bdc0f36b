// Labelled controls, each bound to one of a form's values.

import { ApiError } from '../core/api.js';
import { h } from '../core/elements.js';
import { fields, mistakes } from '../texts/fields.js';

/**
 * @typedef {object} Form
 * @property {Record<string, string>} values
 * @property {(name: string, value: string) => void} set
 * @property {{ field?: string, message: string } | null} [error] Why it was refused, and at which control to say so.
 */

/**
 * Says why a request was refused, with the labels of the form in place of the request's fields.
 * @param {any} failure @param {(path: string) => string} [controlOf] The name of the control for a field.
 * @returns {{ field?: string, message: string }}
 */
export function errorOf(failure, controlOf = path => path) {
  if (!(failure instanceof ApiError)) return { field: failure.field, message: failure.message };
  const message = String(failure.formMessage).replace(/( ?)«(.*?)»( ?)/g, (_, before, path, after) => {
    const label = fields[controlOf(path)]?.label;
    return label ? mistakes.label(before, label, after) : before + path + after;
  });
  return { field: controlOf(failure.field), message };
}

/**
 * Takes the reader to the control of an error. The result has no field if the page has no such control.
 * @param {{ field?: string, message: string }} error
 */
export function reveal(error) {
  const control = error.field ? document.getElementById(error.field) : null;
  control?.closest('details')?.setAttribute('open', '');
  control?.focus();
  return control ? error : { message: error.message };
}

/** A mistake that the form finds itself. @param {string} field The control's name. @param {string} message */
export const mistakeAt = (field, message) => Object.assign(new Error(message), { field });

/**
 * In place of the browser's own check, which speaks the browser's language. The server checks the rest.
 * @param {any} event The submit of a form with `novalidate`. @throws {Error} A control is empty or half typed.
 */
export function checkControls({ target }) {
  for (const { id, validity } of target.elements) {
    if (validity.badInput) throw mistakeAt(id, mistakes.incomplete);
    if (validity.valueMissing) throw mistakeAt(id, mistakes.missing);
  }
}

/** @param {Form} form @param {string} name @param {Record<string, any>} [properties] @param {string} [hint] */
export const input = (form, name, properties, hint) =>
  labelled(form, name, h('input', bound(form, name, properties)), hint);

/** @param {Form} form @param {string} name @param {Record<string, any>} [properties] */
export const textArea = (form, name, properties) =>
  labelled(form, name, h('textarea', { rows: 4, ...bound(form, name, properties) }));

/** @param {Form} form @param {string} name @param {string[]} choices @param {Record<string, string>} [names] */
export const select = (form, name, choices, names = {}) =>
  labelled(form, name, h('select', bound(form, name),
    choices.map(value => h('option', { value, selected: value === form.values[name] }, names[value] ?? value))));

/**
 * A row of buttons, one of which is chosen.
 * @param {Form} form @param {string} name @param {string} label @param {Record<string, string>} names By value.
 * @param {(value: string) => boolean} [isDisabled]
 */
export const choice = (form, name, label, names, isDisabled) => h('fieldset', { key: name, class: 'choice' },
  h('legend', { class: 'hidden' }, label),
  Object.keys(names).map(value => h('label', {},
    h('input', {
      type: 'radio', name, checked: form.values[name] === value, disabled: isDisabled?.(value),
      onchange: () => form.set(name, value),
    }),
    names[value])));

/** @param {Form} form @param {string} name @param {Record<string, any>} [properties] */
const bound = (form, name, properties = {}) => ({
  id: name,
  value: form.values[name] ?? '',
  oninput: (/** @type {any} */ event) => form.set(name, event.target.value),
  autocomplete: 'off',
  spellcheck: 'false',
  ...properties,
  ...form.error?.field === name && { 'aria-invalid': 'true', 'aria-describedby': `${name}-error` },
});

/**
 * @param {Form} form @param {string} name @param {import('../core/elements.js').Content} control
 * @param {string} [ownHint]
 */
function labelled(form, name, control, ownHint) {
  const { label, hint } = fields[name];
  return h('label', { key: name, class: 'field' }, h('span', {}, label), control,
    form.error?.field === name && h('p', { id: `${name}-error`, class: 'error', role: 'alert' }, form.error.message),
    (ownHint || hint) && h('small', {}, ownHint || hint));
}
