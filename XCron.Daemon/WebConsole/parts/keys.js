// The keys that work on every page, and the dialog that lists them.

import { may } from '../core/api.js';
import { h, render } from '../core/elements.js';
import { text } from '../core/language.js';
import { showDialog } from '../core/notices.js';
import { navigate } from '../core/router.js';
import { words } from '../texts/frame.js';

export const SearchKey = /Mac|iPhone|iPad/.test(navigator.userAgent) ? '⌘ K' : 'Ctrl K';

/** @param {KeyboardEvent} event @param {() => void} openSearch */
export function followKey(event, openSearch) {
  const action = !document.querySelector('dialog') && actionOf(event, openSearch);
  if (!action) return;
  event.preventDefault();
  action();
}

/** @param {KeyboardEvent} event @param {() => void} openSearch @returns {(() => void) | undefined} */
function actionOf({ key, target, ctrlKey, metaKey, altKey }, openSearch) {
  if (altKey) return undefined;
  if (ctrlKey || metaKey) return key === 'k' ? openSearch : undefined;
  const isTyping = target instanceof Element && target.matches('input, textarea, select');
  if (isTyping) return undefined;
  if (key === '?') return listKeys;
  if (key === 'n' && may.write) return () => navigate('/new');
  if (key !== '/') return undefined;
  const filterOfPage = document.getElementById('search');
  return filterOfPage ? () => filterOfPage.focus() : openSearch;
}

function listKeys() {
  const keys = [
    [SearchKey, words.searchFor],
    ['/', words.filterKey],
    ...may.write ? [['n', text.action.create]] : [],
    ['Esc', words.closeKey],
    ['?', words.listKey],
  ];
  const dialog = document.createElement('dialog');
  dialog.setAttribute('aria-label', words.keys);
  render(dialog, h('form', { method: 'dialog' },
    h('h2', {}, words.keys),
    h('dl', { class: 'keys' }, keys.map(([key, effect]) => [h('dt', {}, h('kbd', {}, key)), h('dd', {}, effect)])),
    h('div', { class: 'buttons' }, h('button', {}, text.close))));
  showDialog(dialog);
}
