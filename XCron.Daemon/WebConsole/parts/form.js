// Labelled controls, each bound to one of a form's values.

import { h } from '../core/elements.js';
import { fields } from '../texts/fields.js';

/**
 * @typedef {object} Form
 * @property {Record<string, string>} values
 * @property {(name: string, value: string) => void} set
 * @property {{ field?: string, message: string } | null} [error] Why it was refused, and at which control to say so.
 */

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
  'aria-invalid': form.error?.field === name && 'true',
  ...properties,
});

/**
 * @param {Form} form @param {string} name @param {import('../core/elements.js').Content} control
 * @param {string} [ownHint]
 */
function labelled(form, name, control, ownHint) {
  const { label, hint } = fields[name];
  return h('label', { key: name, class: 'field' }, h('span', {}, label), control,
    form.error?.field === name && h('p', { class: 'error', role: 'alert' }, form.error.message),
    (ownHint || hint) && h('small', {}, ownHint || hint));
}
