// The head of the page Runs, which has two views.

import { h } from '../core/elements.js';
import { text } from '../core/language.js';

/** @param {'/runs' | '/failures'} current */
export const drawViews = current => h('div', { class: 'links views' },
  Object.entries({ '/runs': text.runs.all, '/failures': text.failures.title })
    .map(([href, label]) => h('a', { href, 'aria-current': href === current && 'page' }, label)));
