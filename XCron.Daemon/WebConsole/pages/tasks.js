// Tasks: find one of very many by any part of its name, its title, its URL or a tag, and act on many at once.

import { get, may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { ahead, duration, number, text, time } from '../core/language.js';
import { holdStill, navigate, redraw, release } from '../core/router.js';
import { changeMany, openHistory, runNow } from '../parts/on-demand.js';
import { drawFirstTask } from '../parts/curl.js';
import { areMany, drawCounting, drawFamilies, FamilyCount } from '../parts/families.js';
import {
  drawHistory, drawProgress, drawSchedule, drawState, errorOf, linkTo, nameOf, needsRepair,
} from '../parts/runs.js';
import { termsOf, withoutTag } from '../parts/search-terms.js';

const PageSize = 50;
const MostInOneCall = 1000;
const BodyShown = 120;
const FamiliesShown = 20;
const Repeating = 1;

/** The id of a task, or of one of its runs. */
const Id = /^\s*(\d{15,19})(-\d+)?\s*$/;

/** Milliseconds without a key, after which the history is searched. */
const TypingPause = 250;

/** A choice among the states that is none of the task itself. */
const LastRunFailed = 'last_run_failed';

/**
 * A search among very many tasks returns what it has found so far. This continues it until the page is full.
 * @extends {Question<'listTasks'>}
 */
class Search extends Question {
  /** @override @param {Record<string, any>} parameters */
  async *answers({ limit, ...filter }) {
    /** @type {Task[]} */
    const tasks = [];
    const owner = Id.test(filter.q ?? '') && await findTask({ task_id: filter.q.match(Id)[1] });
    if (owner) {
      yield { tasks: [owner], next_cursor: null };
      return;
    }
    const find = (/** @type {object} */ how) =>
      get('listTasks', { ...filter, limit: Math.min(limit - tasks.length, MostInOneCall), ...how });
    let page = await find({ partial: 'true' });
    if (page.complete === false) {
      yield page;
      page = await find({});
    }
    while (tasks.push(...page.tasks) < limit && page.next_cursor) {
      yield { tasks: [...tasks], complete: false };
      page = await find({ cursor: page.next_cursor });
    }
    yield { ...page, tasks };
  }
}

/** @param {Record<string, string>} key @returns {Promise<Task | null>} */
const findTask = key => get('queryTask', key).catch(() => null);

/** Tasks without a name often differ only in what they send. @param {Task} task */
function drawBody({ callback }) {
  const body = String(callback.text ?? callback.body ?? '').slice(0, BodyShown);
  return body && body !== '{}' && h('p', { class: 'quiet' }, h('code', {}, body));
}

/** @returns {import('../core/router.js').Page} */
export function open() {
  const words = text.tasks;
  const list = new Search('listTasks', 800);
  const queues = new Question('listQueues');
  const families = new FamilyCount(() => refold());
  let size = PageSize;
  let hasHadSecondPage = false;
  let isListFolded = false;

  /** The search. It is also in the address, so that it can be shared. */
  const given = new URLSearchParams(location.search);
  const wanted = Object.fromEntries([...given].filter(([name]) => name !== 'tag'));

  /** The tags that were clicked. A task must have all of them, and the typed ones. */
  let clicked = given.getAll('tag').filter(Boolean);
  const terms = () => termsOf(wanted.q ?? '');
  const tags = () => [...new Set([...clicked, ...terms().tags])];

  /** @type {Map<string, Task>} By id. They stay selected when the list changes, but not in a new search. */
  const selected = new Map();

  /** Whether all tasks that match are selected, also those that are not shown. */
  let isAllSelected = false;

  /** @type {Set<string>} The ids that were taken out of all that match. */
  const except = new Set();

  /** @type {Task[]} */
  let shown = [];
  let lastToggled = '';

  const common = () => ({
    tag: tags(), queue: wanted.queue, calendar: wanted.calendar, set: wanted.set, paused_by: wanted.paused_by,
    ...wanted.state === LastRunFailed ? { last_run: 'failed' } : { state: wanted.state },
  });

  // A family that would fill the page is one row, unless the reader looks for certain tasks.
  const isOverview = () => !wanted.q && !wanted.type && !wanted.family && !wanted.match;
  const isCounting = () => families.isOverdue && hasHadSecondPage;
  const isFolded = () => isOverview() && (isCounting() || areMany(families.data, PageSize));
  const refold = async () => {
    if (isFolded() === isListFolded) return;
    await search();

    // Tasks that have gone into the row of their family must not stay selected unseen.
    if (isListFolded && !isAllSelected) select([...selected.values()].filter(task => task.type !== Repeating), false);
  };
  const matching = () => ({
    ...common(), q: terms().q, type: wanted.type, family: wanted.family, match: wanted.match,
  });
  const filter = () => ({ ...matching(), ...isFolded() && { type: Repeating }, order: wanted.order, limit: size });

  /** @param {'ask' | 'refresh'} how */
  const loadFamilies = async how => {
    hasHadSecondPage ||= Boolean(list.data?.next_cursor);
    if (isOverview()) await families.count(how, { ...common(), merge: 'true' });
    await refold();
  };

  /** Opens the run or the task that the text names, or else the only result. */
  const openResult = async () => {
    const typed = wanted.q?.trim();
    if (!typed) return;
    await search();
    const tasks = list.data?.tasks ?? [];
    const found = tasks.length === 1 ? tasks[0]
      : tasks.find(task => task.name === typed) ?? (terms().tags.length > 0 ? await findTask({ name: typed }) : null);
    const [, taskId, runNumber] = typed.match(Id) ?? [];
    if (wanted.q.trim() !== typed) return;
    if (runNumber && (found ? found.task_id === taskId : tasks.length === 0)) await navigate(`/runs/${typed}`);
    else if (found) await navigate(`/tasks/${found.task_id}`);
  };

  /** @type {import('../parts/on-demand.js').PastRuns | null} What became of the tasks that the search names. */
  let past;
  let pastTimer = 0;

  const searchPast = async () => {
    // The history has no tags, so it would find the runs of other tasks.
    const [typed, tasks] = [tags().length > 0 ? '' : terms().q, list.data?.tasks ?? []];
    const id = typed.match(Id)?.[1];
    if (!typed || tasks.some(task => task.name === typed || task.task_id === id)) return;
    const found = await openHistory();
    await found?.ask(id ? { task_id: id } : { q: typed });
    if (typed === terms().q) past = found ?? null;
    redraw();
  };

  const search = async () => {
    isListFolded = isFolded();
    await list.ask(filter(), () => {
      release('tasks');
      redraw();
    });
    clearTimeout(pastTimer);
    pastTimer = window.setTimeout(searchPast, TypingPause);
  };

  /** @param {string} name @param {string} value */
  const want = (name, value) => {
    wanted[name] = value;
    if (name !== 'order') selectNone();
    past = undefined;
    size = PageSize;
    release('tasks');
    const parameters = [...Object.entries(wanted).filter(([, value]) => value), ...clicked.map(tag => ['tag', tag])];
    history.replaceState(null, '', `?${new URLSearchParams(parameters)}`);
    search();
    loadFamilies('ask');
  };

  /** @param {string} tag @param {boolean} adds */
  const wantTag = (tag, adds) => {
    clicked = [...clicked.filter(other => other !== tag), ...adds ? [tag] : []];
    want('q', adds ? wanted.q : withoutTag(wanted.q ?? '', tag));
  };

  /** @param {string} label @param {string} value @param {() => void} remove */
  const drawChip = (label, value, remove) => h('button', {
    key: `${label} ${value}`, class: 'chip', 'aria-label': words.without(value), onclick: remove,
  }, h('small', {}, label, ' '), value, ' ×');

  /** Every filter that has no list of its own. A text is one too, where it could be taken for a tag. */
  const drawChips = () => [
    tags().map(tag => drawChip(words.filters.tag, tag, () => wantTag(tag, false))),
    terms().q && (tags().length > 0 || /[:：]/.test(terms().q))
      && drawChip(words.filters.q, terms().q, () => want('q', terms().tags.join(' '))),
    /** @type {const} */ (['family', 'match', 'calendar', 'set', 'paused_by'])
      .map(name => wanted[name] && drawChip(words.filters[name], wanted[name], () => want(name, ''))),
  ];

  /** @param {'state' | 'type' | 'queue' | 'order'} name @param {Record<string, string>} choices */
  const drawChoice = (name, choices) => h('select', {
    'aria-label': words[name], onchange: (/** @type {any} */ event) => want(name, event.target.value),
  }, Object.entries(choices).map(([value, label]) =>
    h('option', { value, selected: value === (wanted[name] ?? '') }, label)));

  /** @param {(tasks: Task[]) => Promise<boolean | void>} action */
  const act = action => async () => {
    const current = new Map(shown.map(task => [task.task_id, task]));
    if (await action([...selected].map(([id, task]) => current.get(id) ?? task))) selectNone();
    await search();
  };

  /** @param {import('../parts/bulk.js').Action} action @param {boolean} [asksForNote] */
  const change = (action, asksForNote) => act(tasks =>
    changeMany(action, { ...isAllSelected ? { filter: matching(), except } : { tasks }, asksForNote }));

  /** @param {Task} task */
  const isSelected = task => isAllSelected ? !except.has(task.task_id) : selected.has(task.task_id);

  /** @param {Task[]} tasks @param {boolean} adds */
  const select = (tasks, adds) => {
    tasks.forEach(task => adds ? selected.set(task.task_id, task) : selected.delete(task.task_id));
    if (isAllSelected) tasks.forEach(task => adds ? except.delete(task.task_id) : except.add(task.task_id));
    redraw();
  };

  /** With Shift, also the tasks between this one and the last one. @param {Task} task @param {MouseEvent} event */
  const toggle = (task, event) => {
    const places = [task.task_id, event.shiftKey && lastToggled]
      .map(id => shown.findIndex(other => other.task_id === id)).filter(place => place >= 0);
    lastToggled = task.task_id;
    select(shown.slice(Math.min(...places), Math.max(...places) + 1), !isSelected(task));
  };

  const selectMatching = () => {
    select(shown, true);
    isAllSelected = true;
  };

  const selectNone = () => {
    selected.clear();
    except.clear();
    isAllSelected = false;
    redraw();
  };

  const showMore = () => {
    size += PageSize;
    search();
  };

  /** @param {Task} task */
  const drawRow = task => h('tr', { key: task.task_id, class: isSelected(task) && 'selected' },
    may.operate && h('td', {}, h('input', {
      type: 'checkbox', checked: isSelected(task), onclick: toggle.bind(null, task),
      'aria-label': words.select(nameOf(task)),
    })),
    h('td', {}, linkTo(task),
      Object.entries(task.tags ?? {}).map(tag => tag.join(':')).map(tag =>
        h('button', { class: 'tag wide-only', onclick: () => wantTag(tag, true) }, tag)),
      !task.name && !task.title && drawBody(task),
      task.slowdown
        && h('p', { class: 'warning' }, words.slower(duration(task.slowdown.duration), duration(task.slowdown.usual))),
      task.open_failure
        && h('p', { class: 'error narrow-only' }, words.states[LastRunFailed], ' · ', errorOf(task.open_failure))),
    h('td', { class: 'schedule wide-only quiet' }, drawSchedule(task)),
    h('td', { class: 'wide-only' }, drawHistory([...task.next_attempt_time ? ['retrying'] : [], ...task.recent ?? []])),
    h('td', {}, task.next_run_time && task.state === 'scheduled'
      ? [time(task.next_run_time), ' ', task.queue_paused
        ? h('small', { class: 'warning' }, words.queuePaused)
        : h('small', { class: 'wide-only' }, ahead(task.next_run_time))]
      : drawProgress(task.current_run) || drawState(task)));

  const drawSelection = () => h('div', { class: 'selection', role: 'toolbar', 'aria-label': words.selection },
    h('span', {}, !isAllSelected ? words.selected(number(selected.size))
      : except.size > 0 ? words.allBut(number(except.size)) : words.allSelected),
    !isAllSelected && (list.data?.next_cursor || isFolded())
      && h('button', { key: 'all', class: 'plain', onclick: selectMatching }, words.selectMatching),
    [...selected.values()].some(task => needsRepair(task.next_repair))
      && h('button', { key: 'retry', class: 'primary', onclick: change('retry') }, text.action.retry),
    may.write && !isAllSelected && h('button', { key: 'run', onclick: act(runNow) }, text.action.run),
    h('button', { onclick: change('pause') }, text.action.pause),
    h('button', { onclick: change('pause', true) }, text.action.pauseWithNote),
    h('button', { onclick: change('resume') }, text.action.resume),
    may.write && h('button', { onclick: change('delete') }, text.action.remove),
    h('button', { class: 'plain', 'aria-label': text.cancel, onclick: selectNone }, '×'));

  /** A task that is gone can still be in the history. */
  const drawNothing = () => {
    if (terms().tags.length > 0 && list.data?.complete !== false) {
      return h('p', { class: 'nothing' }, words.noneTagged, ' ',
        h('button', { onclick: () => want('q', `"${wanted.q.trim()}"`) }, words.asText));
    }
    const isSearching = list.data?.complete === false || terms().q && tags().length === 0 && past === undefined;
    const isOnlyPast = past?.data?.runs.length;
    return h('p', { class: 'nothing' }, isSearching ? words.searching : isOnlyPast ? words.onlyPast : words.noneFits);
  };

  return {
    title: () => words.title,
    refresh: () => Promise.all([
      queues.data || queues.ask(),
      (list.data ? list.refresh(filter()) : search()).then(() => loadFamilies('refresh')),
    ]),
    draw() {
      const known = [...queues.data?.queues ?? [], ...wanted.queue ? [{ name: wanted.queue }] : []]
        .map(({ name }) => [name, name]);
      const tasks = shown = holdStill('tasks', list.data?.tasks ?? [], task => task.task_id);
      const isEmpty = list.data && tasks.length === 0 && !isFolded();
      if (isEmpty && clicked.length === 0 && Object.values(wanted).every(value => !value)) return drawFirstTask();
      return [
        h('h1', { class: 'hidden' }, words.title),
        h('search', { class: 'toolbar' },
          h('input', {
            id: 'search', type: 'search', placeholder: words.search, 'aria-label': words.search, autocomplete: 'off',
            'aria-keyshortcuts': '/', value: wanted.q ?? '',
            oninput: (/** @type {any} */ event) => want('q', event.target.value),
            onkeydown: (/** @type {KeyboardEvent} */ event) => {
              if (event.key === 'Enter' && !event.isComposing) openResult();
            },
          }),
          drawChips(),
          drawChoice('state', words.states),
          drawChoice('type', words.types),
          (wanted.queue || known.some(([name]) => name !== 'default'))
            && drawChoice('queue', { '': words.anyQueue, ...Object.fromEntries(known) }),
          drawChoice('order', words.orders)),
        list.error && h('p', { class: 'error', role: 'alert' }, list.error),
        isEmpty && list.isCurrent && drawNothing(),
        tasks.length > 0 && h('table', { id: 'tasks' },
          h('thead', {}, h('tr', {},
            may.operate && h('td', {}, h('input', {
              type: 'checkbox', checked: tasks.every(isSelected),
              'aria-label': words.selectShown,
              onchange: (/** @type {any} */ { target }) =>
                isAllSelected && !target.checked ? selectNone() : select(tasks, target.checked),
            })),
            h('th', {}, words.name),
            h('th', { class: 'schedule wide-only' }, words.schedule),
            h('th', { class: 'last wide-only' }, words.lastRuns),
            h('th', { class: 'next' }, words.nextRun))),
          h('tbody', {}, tasks.map(drawRow))),
        list.data?.next_cursor && h('button', { class: 'more', onclick: showMore }, text.more),
        past?.drawFound(),
        isFolded() && h('section', { key: 'families', id: 'families', class: 'chosen-runs' },
          h('h2', {}, text.families.title),
          h('ul', { class: 'lines' },
            isCounting() && drawCounting(),
            drawFamilies(families.data, FamiliesShown, location.search.replace('?', '&')))),
        (selected.size > 0 || isAllSelected) && drawSelection(),
      ];
    },
  };
}
