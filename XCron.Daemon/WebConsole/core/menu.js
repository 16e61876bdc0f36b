// A button that opens a list of links and buttons.

import { h } from './elements.js';

/**
 * @param {string} label @param {import('./elements.js').Content} items
 * @param {boolean} [isCurrent] The open page is one of its links.
 */
export const drawMenu = (label, items, isCurrent) => h('details', { key: 'menu', class: 'menu' },
  h('summary', { class: isCurrent && 'current' }, label),
  h('div', {}, items));

/** The focus goes back to the menu's button, because the items are hidden. @param {Event} event */
function close({ target, type }) {
  for (const menu of document.querySelectorAll('.menu[open]')) {
    const button = /** @type {HTMLElement} */ (menu.firstElementChild);
    if (target === button && type === 'click') continue;
    if (menu.contains(document.activeElement)) button.focus();
    menu.removeAttribute('open');
  }
}

addEventListener('click', close, true);
addEventListener('keydown', event => event.key === 'Escape' && close(event));
