// Changes: who changed which task, queue, calendar or node, and why.

import { Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { dateAndClock, text } from '../core/language.js';
import { holdStill, release } from '../core/router.js';
import { drawChange, drawSubject } from '../parts/changes.js';
import { PastRuns } from '../parts/history.js';
import { words } from '../texts/changes.js';

const PageSize = 50;
const MaxInOneCall = 1000;

/** @returns {import('../core/router.js').Page} */
export function open() {
  const journal = new Question('listChanges', 2000);
  let wanted = Object.fromEntries(new URLSearchParams(location.search));
  let limit = PageSize;
  const filter = () => ({ task_id: wanted.task_id, name: wanted.name, q: wanted.q?.trim(), limit });

  // The journal has no one-time tasks. The history says who has deleted or dismissed those.
  const past = new PastRuns();
  const isOfTasks = () => Boolean(wanted.task_id || wanted.name || wanted.q?.trim());
  const pastFilter = () => ({ ...filter(), type: 2, limit: undefined });
  const ask = () => {
    journal.ask(filter(), () => release('journal'));
    if (isOfTasks()) past.ask(pastFilter());
  };
  release('journal');

  /** @param {any} event */
  const search = event => {
    wanted = { q: event.target.value };
    limit = PageSize;
    history.replaceState(null, '', wanted.q ? `?${new URLSearchParams(wanted)}` : location.pathname);
    ask();
  };

  const showMore = () => {
    limit = Math.min(4 * limit, MaxInOneCall);
    ask();
  };

  return {
    title: () => text.changes.title,
    refresh: () => Promise.all([journal.refresh(filter()), isOfTasks() && past.refresh(pastFilter())]),
    draw() {
      const changes = holdStill('journal', journal.data?.changes ?? [], change => JSON.stringify(change));
      return [
        h('header', { class: 'title' }, h('div', {},
          h('h1', {}, text.changes.title),
          h('p', { class: 'quiet' }, words.scope))),
        h('search', { class: 'toolbar' }, h('input', {
          type: 'search', placeholder: words.search, 'aria-label': words.search, autocomplete: 'off',
          value: wanted.q ?? wanted.name ?? wanted.task_id ?? '', oninput: search,
        })),
        journal.error ? h('p', { class: 'error', role: 'alert' }, journal.error) : [
          journal.data?.changes.length === 0 && (drawNoChanges(wanted)
            ?? ((!isOfTasks() || past.isEmpty) && h('p', { class: 'nothing' }, words.nothing))),
          h('ol', { id: 'journal', class: 'runs' },
            changes.map(change => drawChange(change, dateAndClock, drawSubject(change)))),
          journal.data?.next_cursor && limit < MaxInOneCall
            ? h('button', { class: 'more', onclick: showMore }, words.more)
            : (journal.data?.next_cursor || journal.data?.complete === false)
              && h('p', { class: 'quiet forgotten' }, words.older),
        ],
        isOfTasks() && past.drawFound(),
      ];
    },
  };
}

/** The page of a task also knows what the journal does not have. @param {Record<string, string>} wanted */
function drawNoChanges({ task_id, name }) {
  const task = task_id || name;
  if (!task) return null;
  return h('div', { class: 'toolbar' }, h('p', {}, words.noneOfTask),
    h('a', { class: 'button', href: `/tasks/${encodeURIComponent(task)}` }, words.openTask));
}
