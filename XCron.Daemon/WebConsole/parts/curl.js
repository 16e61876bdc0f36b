// Requests to the API as lines to paste into a terminal: the page teaches the API.

import { key, may } from '../core/api.js';
import { h } from '../core/elements.js';
import { toJson } from '../core/exact-json.js';
import { text } from '../core/language.js';
import { say } from '../core/notices.js';
import { prefix } from '../core/paths.js';

/** @param {string} call @param {object} body @returns {string} */
function curlLine(call, body) {
  const json = toJson(body, 2).replaceAll("'", "'\\''");
  const authorization = key.get() ? " -H 'Authorization: Bearer YOUR_KEY'" : '';
  return `curl ${location.origin}${prefix}/xcron/${call}${authorization} \\\n  -d '${json}'`;
}

/** The values of headers are secrets, and other people can see a screen. @param {any} body */
function withMaskedHeaders(body) {
  if (!body.callback?.headers) return body;
  const headers = Object.fromEntries(Object.keys(body.callback.headers).map(name => [name, '***']));
  return { ...body, callback: { ...body.callback, headers } };
}

/** @param {string} code */
async function copy(code) {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(code);
    return say(text.done.copied);
  }

  // Browsers give no clipboard to a page that came by http from another machine, but still obey the older command.
  const fill = (/** @type {ClipboardEvent} */ event) => {
    event.clipboardData?.setData('text/plain', code);
    event.preventDefault();
    say(text.done.copied);
  };
  document.addEventListener('copy', fill);
  document.execCommand('copy');
  document.removeEventListener('copy', fill);
}

/** Lines to copy. @param {string} title @param {string} code @param {string} [shown] What the screen has instead. */
export function drawCode(title, code, shown = code) {
  const onclick = (/** @type {any} */ event) => {
    // Safari copies only if something is selected.
    if (!navigator.clipboard) getSelection()?.selectAllChildren(event.target.closest('.code').lastChild);
    return copy(code);
  };
  return h('div', { class: 'code' },
    h('header', {}, h('h2', {}, title), h('button', { type: 'button', class: 'plain', onclick }, text.copy)),
    h('pre', { tabindex: 0 }, shown));
}

/** Only the copy has the values of headers. @param {string} title @param {string} call @param {object} body */
export const drawCurl = (title, call, body) =>
  drawCode(title, curlLine(call, body), curlLine(call, withMaskedHeaders(body)));

/** It calls this node, so it needs no other service. */
const Example = { type: 2, format: '+10s', callback: { url: `${location.origin}${prefix}/`, method: 'GET' } };

/** What a newcomer sees while there is no task: what to do, and the line that does it. */
export const drawFirstTask = () => h('section', { class: 'empty' },
  h('h1', {}, text.first.title),
  h('p', { class: 'quiet' }, text.first.what),
  may.write && [
    h('p', {}, h('a', { class: 'button primary', href: '/new' }, text.action.create)),
    drawCurl(text.first.paste, 'createTask', { name: `${may.names}hello`, ...Example }),
  ]);
