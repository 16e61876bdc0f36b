// The search that every page has. It finds a task, a run by its id, or a page.

import { ApiError, get } from '../core/api.js';
import { h, render } from '../core/elements.js';
import { showDialog } from '../core/notices.js';
import { navigate } from '../core/router.js';
import { words } from '../texts/frame.js';

const MaxTasks = 7;
const MaxLength = 200;

/** Milliseconds without a key, after which the node is asked. */
const TypingPause = 80;

const TaskId = /^\d{15,19}$/;
const RunId = /^\d{15,19}-\d+$/;

/** @typedef {{ href: string, title: string, kind?: string, detail?: string }} Result */

/** One open search. Only the answer to the newest text is shown. */
class SearchDialog {
  #dialog = document.createElement('dialog');
  #pages;
  #typed = '';
  #selected = 0;
  #error = '';

  /** @type {Result[]} */
  #tasks = [];

  /** Ends when the tasks for the newest text are known. */
  #search = Promise.resolve();

  /** @param {Result[]} pages */
  constructor(pages) {
    this.#pages = pages.map(page => ({ ...page, kind: words.page }));
  }

  open() {
    const dialog = this.#dialog;
    dialog.className = 'search';
    dialog.setAttribute('aria-label', words.search);
    dialog.onclick = event => event.target === dialog && dialog.close();
    this.#draw();
    showDialog(dialog);
  }

  /** @returns {Result[]} The best first. */
  #results() {
    const typed = this.#typed;
    if (!typed) return this.#pages;
    if (RunId.test(typed)) return [{ href: `/runs/${typed}`, title: typed, kind: words.run }];
    const pages = this.#pages.filter(page => page.title.toLowerCase().startsWith(typed.toLowerCase()));
    const query = `q=${encodeURIComponent(typed)}`;
    return [
      ...pages,
      ...this.#tasks,
      { href: `/tasks?${query}`, title: words.allTasks(typed) },
      { href: `/runs?${query}`, title: words.allRuns(typed) },
    ];
  }

  /** @param {string} value */
  #type(value) {
    this.#typed = value.trim();
    this.#selected = 0;
    this.#error = '';
    this.#search = this.#find(this.#typed);
    this.#draw();
  }

  /** @param {string} typed */
  async #find(typed) {
    await new Promise(resolve => setTimeout(resolve, TypingPause));
    if (typed !== this.#typed) return;
    const { tasks, error } = await findTasks(typed);
    if (typed !== this.#typed) return;
    this.#tasks = tasks.map(resultOf);
    this.#error = error;
    this.#draw();
  }

  /** @param {KeyboardEvent} event */
  async #press(event) {
    if (event.isComposing) return; // The keys choose among Chinese characters.
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step && event.key !== 'Enter') return;
    event.preventDefault();
    await this.#search; // A quick typist presses the key before the results are there.
    if (!this.#dialog.open) return;
    const results = this.#results();
    if (!step) {
      await this.#go(results[this.#selected]);
      return;
    }
    this.#selected = (this.#selected + step + results.length) % results.length;
    this.#draw();
    this.#dialog.querySelector('[aria-selected=true]')?.scrollIntoView({ block: 'nearest' });
  }

  /** @param {Result} result */
  #go({ href }) {
    this.#dialog.close();
    return navigate(href);
  }

  #draw() {
    render(this.#dialog,
      h('input', {
        role: 'combobox', 'aria-label': words.search, 'aria-expanded': 'true', 'aria-controls': 'results',
        'aria-activedescendant': `result-${this.#selected}`, placeholder: words.searchFor, autocomplete: 'off',
        spellcheck: 'false', maxlength: MaxLength,
        oninput: (/** @type {{ target: HTMLInputElement }} */ { target }) => this.#type(target.value),
        onkeydown: (/** @type {KeyboardEvent} */ event) => this.#press(event),
      }),
      h('ul', { id: 'results', role: 'listbox', 'aria-label': words.results },
        this.#results().map((result, place) => this.#drawResult(result, place))),
      this.#error && h('p', { class: 'error', role: 'alert' }, this.#error),
      h('p', { class: 'wide-only' }, h('small', {}, words.searchKeys)));
  }

  /** @param {Result} result @param {number} place */
  #drawResult(result, place) {
    const isSelected = place === this.#selected;
    return h('li', {
      key: result.href, id: `result-${place}`, role: 'option', 'aria-selected': String(isSelected),
      onclick: () => this.#go(result),
    },
    h('span', { class: 'name' }, result.title),
    h('span', { class: 'quiet' }, result.detail),
    h('small', {}, result.kind));
  }
}

/** @param {Result[]} pages Those that the reader may open. */
export const openSearch = pages => new SearchDialog(pages).open();

/**
 * The task with exactly this name or id comes first. Among very many tasks, the others are those that the node finds
 * at once. The page Tasks searches all of them.
 * @param {string} typed
 * @returns {Promise<{ tasks: Task[], error: string }>}
 */
async function findTasks(typed) {
  if (!typed || RunId.test(typed)) return { tasks: [], error: '' };
  try {
    /** @type {Answers['listTasks']} */
    const similar = await get('listTasks', { q: typed, limit: MaxTasks, partial: 'true' });
    const exact = await findExactly(typed, similar);
    const others = similar.tasks.filter(task => task.task_id !== exact?.task_id);
    return { tasks: exact ? [exact, ...others] : others, error: '' };
  } catch (failure) {
    return { tasks: [], error: failure instanceof ApiError ? failure.message : words.noAnswer };
  }
}

/** @param {string} typed @param {Answers['listTasks']} similar @returns {Promise<Task | undefined>} */
async function findExactly(typed, similar) {
  const ask = (/** @type {Record<string, string>} */ key) => get('queryTask', key).catch(() => undefined);
  const named = similar.tasks.find(task => task.name === typed);
  if (named) return named;
  if (TaskId.test(typed)) return ask({ task_id: typed });
  const hasMore = Boolean(similar.next_cursor) || similar.complete === false;
  return hasMore ? ask({ name: typed }) : undefined;
}

/** @param {Task} task @returns {Result} */
const resultOf = task => ({
  href: `/tasks/${task.task_id}`,
  title: task.name || task.task_id,
  detail: task.title || task.callback.url.replace(/[?#].*/, ''),
  kind: words.task,
});
