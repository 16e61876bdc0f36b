// Requests to the API as lines to paste into a terminal: the page teaches the API.

import { key, may } from '../core/api.js';
import { h } from '../core/elements.js';
import { toJson } from '../core/exact-json.js';
import { text } from '../core/language.js';
import { say } from '../core/notices.js';
import { prefix } from '../core/paths.js';

/** @param {string} call @param {object} body @returns {string} */
export function curlLine(call, body) {
  const json = toJson(body, 2).replaceAll("'", "'\\''");
  const authorization = key.get() ? " -H 'Authorization: Bearer YOUR_KEY'" : '';
  return `curl ${location.origin}${prefix}/xcron/${call}${authorization} \\\n  -d '${json}'`;
}

/** Lines to copy. @param {string} title @param {string} code */
export function drawCode(title, code) {
  const copy = async (/** @type {any} */ event) => {
    // Browsers give no clipboard to a page that came by http from another machine: there the lines are selected.
    if (!navigator.clipboard) return getSelection()?.selectAllChildren(event.target.closest('.code').lastChild);
    await navigator.clipboard.writeText(code);
    say(text.done.copied);
  };
  return h('div', { class: 'code' },
    h('header', {}, h('h2', {}, title), h('button', { type: 'button', class: 'plain', onclick: copy }, text.copy)),
    h('pre', { tabindex: 0 }, code));
}

/** It calls this node, so it needs no other service. */
const Example = { type: 2, format: '+10s', callback: { url: `${location.origin}${prefix}/`, method: 'GET' } };

/** What a newcomer sees while there is no task: what to do, and the line that does it. */
export const drawFirstTask = () => h('section', { class: 'empty' },
  h('h1', {}, text.first.title),
  h('p', { class: 'quiet' }, text.first.what),
  may.write && [
    h('p', {}, h('a', { class: 'button primary', href: '/new' }, text.action.create)),
    drawCode(text.first.paste, curlLine('createTask', { name: `${may.names}hello`, ...Example })),
  ]);
