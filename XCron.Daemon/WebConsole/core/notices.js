// What the page says after an action, and what it asks before one that cannot be undone.

import { h, render } from './elements.js';
import { text } from './language.js';
import { redraw } from './router.js';

const ShownFor = 8000;
const MaxNoteLength = 200;
const TypedInto = 'textarea, input:not([type=checkbox], [type=radio])';

/** @type {{ id: number, message: string, kind: string, undo?: () => void }[]} */
let notices = [];
let nextId = 0;

/**
 * A warning stays until it is closed.
 * @param {string} message @param {{ kind?: '' | 'error' | 'warning', undo?: () => void, stays?: boolean }} [options]
 * @returns {() => void} Closes the notice.
 */
export function show(message, { kind = '', undo, stays = kind === 'warning' } = {}) {
  const id = nextId++;
  notices = [...notices.slice(-2), { id, message, kind, undo }];
  if (!stays) setTimeout(() => dismiss(id), ShownFor);
  redraw();
  return () => dismiss(id);
}

/** For a notice that its caller never closes. @type {(...all: Parameters<typeof show>) => void} */
export const say = (message, options) => { show(message, options); };

/** @param {unknown} failure */
export function sayFailure(failure) {
  const message = failure instanceof Error ? failure.message : String(failure);
  const isOfImport = failure instanceof TypeError && /import/i.test(message);
  say(isOfImport ? text.notLoaded : message, { kind: 'error' });
}

/** @param {import('./elements.js').Content} lasting What is said for as long as it is so. */
export function drawNotices(lasting) {
  return h('div', { class: 'notices', role: 'status' },
    lasting && h('div', { key: 'lasting', class: 'notice error', role: 'alert' }, h('span', {}, lasting)),
    notices.map(({ id, message, kind, undo }) =>
      h('div', { key: String(id), class: `notice ${kind}` },
        h('span', {}, message),
        undo &&
          h('button', {
            class: 'plain',
            onclick: () => {
              dismiss(id);
              undo();
            },
          }, text.undo),
        h('button', { class: 'plain icon', 'aria-label': text.close, onclick: () => dismiss(id) }, '×'),
      ),
    ),
  );
}

/**
 * @typedef {object} Prompt
 * @property {string} title
 * @property {string[]} [subject] What the reader has changed.
 * @property {string} loss What will happen.
 * @property {import('./elements.js').Content[]} [lines]
 * @property {import('./elements.js').Content} [fields] What the reader can edit.
 * @property {boolean} [isBlocked] The fields do not allow the action yet.
 * @property {string | false} [warning]
 * @property {string} action
 * @property {boolean} [isSafe] The action is the recommended one, so its button is not red.
 * @property {string | false} [other] A second choice.
 * @property {string} [refusal]
 * @property {string} [note] The label of an optional note.
 * @property {string} [option] The label of a checkbox.
 */

/** Shows a dialog in front of the page, and removes it when it closes. @param {HTMLDialogElement} dialog */
export function showDialog(dialog) {
  dialog.addEventListener('close', () => dialog.remove());
  document.documentElement.append(dialog);
  dialog.showModal();
}

/** Whether somebody has typed into a dialog, such as a note or a date. @param {ParentNode} [within] */
export const hasTypedDialog = (within = document) =>
  [...within.querySelectorAll('dialog [data-typed]')].some(field => /** @type {HTMLInputElement} */ (field).value);

/**
 * Asks before something that cannot be undone.
 * @param {Prompt | ((draw: () => void) => Prompt)} prompt A function is asked again after each edit of the prompt's
 * fields, and when it calls draw.
 * @returns {Promise<{ choice: string, note: string, isChecked: boolean }>} The choice is "yes", "other" or empty.
 */
export function askFirst(prompt) {
  const dialog = document.createElement('dialog');
  dialog.setAttribute('aria-labelledby', 'question');
  /** @type {() => void} */
  const draw = () =>
    render(dialog, drawPrompt(prompt instanceof Function ? prompt(draw) : prompt, () => dialog.close()));
  dialog.onchange = draw;
  dialog.oninput = ({ target }) => {
    if (target instanceof Element && target.matches(TypedInto)) target.setAttribute('data-typed', '');
    draw();
  };

  // People also press Escape to close the browser's own list of dates or of Chinese characters.
  dialog.oncancel = async event => {
    if (!hasTypedDialog(dialog)) return;
    event.preventDefault();
    if (await confirmLoss(text.draft)) dialog.close();
  };
  draw();
  showDialog(dialog);
  return new Promise(resolve =>
    dialog.addEventListener('close', () => {
      resolve({
        choice: dialog.returnValue,
        note: /** @type {HTMLInputElement | null} */ (dialog.querySelector('[name=note]'))?.value.trim() ?? '',
        isChecked: dialog.querySelector(':checked') !== null,
      });
    }),
  );
}

/** @param {Prompt} prompt @param {() => void} close */
function drawPrompt(prompt, close) {
  const { title, subject, loss, lines, warning, action, isSafe, other, refusal = text.cancel, note } = prompt;
  return h('form', { method: 'dialog' },
    h('h2', { id: 'question' }, title),
    drawLines(subject),
    h('p', {}, loss),
    drawLines(lines),
    prompt.fields,
    warning && h('p', { class: 'warning' }, warning),
    note && h('label', { class: 'field' }, note,
      h('input', { name: 'note', maxlength: MaxNoteLength, autocomplete: 'off', autofocus: true })),
    prompt.option && h('label', { class: 'check' }, h('input', { type: 'checkbox' }), prompt.option),
    h('div', { class: 'buttons' },
      other && h('button', { value: 'other', class: 'plain other' }, other),
      h('button', { type: 'button', autofocus: !note, onclick: close }, refusal),
      h('button', { value: 'yes', class: isSafe ? 'primary' : 'danger', disabled: prompt.isBlocked }, action)));
}

/** A long list scrolls, also by keyboard. @param {import('./elements.js').Content[]} [lines] */
const drawLines = (lines = []) =>
  lines.length > 0 && h('ul', { tabindex: 0 }, lines.map(line => h('li', {}, line)));

/** A question with only yes and no. @param {Parameters<typeof askFirst>[0]} prompt */
export const confirmLoss = async prompt => (await askFirst(prompt)).choice === 'yes';

/** @param {number} id */
function dismiss(id) {
  notices = notices.filter(notice => notice.id !== id);
  redraw();
}
