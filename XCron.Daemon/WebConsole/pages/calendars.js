// Calendars: which days are working days. A year at a glance; changes count when they are saved.

import { ApiError, get, may, post, Question } from '../core/api.js';
import { h, loadStyles } from '../core/elements.js';
import { day, now, number, text } from '../core/language.js';
import { confirmLoss, say, sayFailure } from '../core/notices.js';
import { redraw } from '../core/router.js';
import { toWallTime } from '../core/zones.js';
import { attempt, firstOf } from '../parts/actions.js';
import { addDays, Draft, weekdayOf, Weekdays } from '../parts/calendar-draft.js';
import { describeEffect } from '../parts/calendar-effect.js';
import { checkControls, errorOf, input, mistakeAt, reveal } from '../parts/form.js';
import { loadHolidays } from '../parts/holiday-files.js';
import { linkTo } from '../parts/runs.js';
import { words } from '../texts/calendars.js';

/** The alert for a calendar that ends begins so many days before. */
const WarningDays = 21;

/** apply needs the name of a set. It has no effect on calendars. */
const AnySet = 'calendar-edit';

const AMonday = '2024-01-01';

await loadStyles(new URL('calendars.css', import.meta.url));

const today = () => toWallTime(now()).slice(0, 10);

/** @param {string} date */
const longDate = date => day(date, { dateStyle: 'medium' });

/** @param {number} weekday @param {'short' | 'narrow'} width */
const weekdayName = (weekday, width) => day(addDays(AMonday, weekday), { weekday: width });

/** @param {Calendar} calendar */
const isEnding = ({ through, tasks }) => tasks > 0 && through !== null && through <= addDays(today(), WarningDays);

/** @returns {import('../core/router.js').Page} */
export function open() {
  const question = new Question('listCalendars', 2000);

  /** @type {Map<string, Draft>} By name; '' is a new calendar. Changes stay while one looks at another calendar. */
  const drafts = new Map();
  let chosen = new URLSearchParams(location.search).get('name');
  /** @type {import('../parts/form.js').Form['error']} */
  let problem = null;

  /** The one day that Tab stops at. Its year is shown. */
  let focused = today();

  /** @param {string | null} name Null: the first calendar. */
  const choose = name => {
    [chosen, problem] = [name, null];
    history.replaceState(null, '', name ? `?name=${encodeURIComponent(name)}` : location.pathname);
    redraw();
  };

  /** @param {(event: any) => unknown} action @returns {(event: any) => Promise<void>} */
  const act = action => async event => {
    problem = null;
    try {
      await action(event);
    } catch (failure) {
      problem = reveal(errorOf(failure, path => path === 'name' ? 'calendar_name' : path));
    }
    redraw();
  };

  /** @param {Draft} draft */
  const save = async draft => {
    const { request, stored } = draft;
    const { effect, warnings } = await post('setCalendar', { ...request, dry_run: true });
    if (stored.tasks > 0 && effect && !await confirmSave(draft, effect)) return;
    try {
      await replace(stored, request);
    } finally {
      await question.ask();
    }
    drafts.delete(stored.name);
    choose(request.name);
    say(warnings?.join(' ') ?? words.saved(request.name), { kind: warnings ? 'warning' : '' });
  };

  /** @param {Calendar} stored */
  const remove = async stored => {
    const { name } = stored;
    const asked = { title: text.remove.title(name), loss: words.loss, action: text.action.remove };
    if (!await confirmLoss(asked)) return;
    if (daysOf(await find(name)) !== daysOf(stored)) {
      await question.ask();
      say(words.notRemoved, { kind: 'error' });
      return;
    }
    if (!await attempt('deleteCalendar', { name })) return;
    await question.ask();
    drafts.delete(name);
    choose(null);
    say(text.done.removed(name));
  };

  /** @param {Draft} draft @param {HTMLInputElement} chooser */
  const load = async (draft, chooser) => {
    const files = [...chooser.files ?? []];
    chooser.value = '';
    if (files.length === 0) return;

    // A new calendar may have no name yet.
    const { calendar, warnings } = await loadHolidays(files, { ...draft.request, name: AnySet });
    if (!calendar) return;
    const dates = draft.take(calendar);
    focused = dates.at(-1) ?? focused;
    say(dates.length > 0 ? words.loaded(number(dates.length)) : words.nothingNew);
    if (warnings.length > 0) say(warnings.join(' · '), { kind: 'warning' });
  };

  /** @param {Draft} draft @param {string} weekday */
  const toggleWeekday = (draft, weekday) => {
    const { weekdays } = draft.request;
    draft.settings.weekdays = Weekdays.filter(other => weekdays.includes(other) !== (other === weekday));
  };

  /** @param {KeyboardEvent} event */
  const moveFocus = event => {
    const days = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -7, ArrowDown: 7 }[event.key];
    if (!days) return;
    event.preventDefault();
    focused = addDays(focused, days);
    redraw();
    setTimeout(() => document.getElementById(focused)?.focus());
  };

  /** @param {Draft} draft */
  const drawSettings = draft => {
    const { name, weekdays, through } = draft.request;
    /** @type {import('../parts/form.js').Form} */
    const form = {
      values: { calendar_name: name, through: through ?? '' },
      error: problem,
      set(field, value) {
        Object.assign(draft.settings, field === 'through' ? { through: value || null } : { name: value });
        problem = null;
        redraw();
      },
    };
    return h('fieldset', { class: 'settings', disabled: !may.changeCalendars },
      !draft.stored.name && input(form, 'calendar_name', { required: true, placeholder: 'cn' }),
      h('div', { class: 'field' }, h('span', { id: 'weekdays' }, words.weekdays),
        h('div', { class: 'choice', role: 'group', 'aria-labelledby': 'weekdays' }, Weekdays.map((weekday, place) =>
          h('label', {}, h('input', {
            type: 'checkbox', checked: weekdays.includes(weekday), onchange: act(() => toggleWeekday(draft, weekday)),
          }), weekdayName(place, 'short'))))),
      input(form, 'through', { type: 'date' }),
      may.changeCalendars && h('label', { class: 'field' }, h('span', {}, words.load), h('input', {
        type: 'file', multiple: true, onchange: act(({ target }) => load(draft, target)),
      }), h('small', {}, words.files)));
  };

  /** @param {Draft} draft */
  const drawYear = draft => {
    const year = Number(focused.slice(0, 4));
    const { request, changed } = draft;
    const isAfterEnd = (/** @type {string} */ date) => request.through !== null && date > request.through;
    const isUsual = (/** @type {string} */ date) => request.weekdays.includes(Weekdays[weekdayOf(date)]);
    const present = today();

    /** @param {string} date */
    const drawDay = date => {
      const kind = request.off.includes(date) ? 'holiday'
        : isUsual(date) ? 'working' : request.on.includes(date) ? 'extra' : 'off';
      return h('button', {
        id: date, type: 'button', tabindex: date === focused ? 0 : -1, 'aria-current': date === present && 'date',
        class: `${kind}${changed.includes(date) ? ' changed' : ''}${isAfterEnd(date) ? ' unknown' : ''}`,
        title: `${date}: ${words[kind]}`,
        onclick: act(() => {
          focused = date;
          if (may.changeCalendars) draft.toggle(date);
        }),
      }, Number(date.slice(8)));
    };

    /** @param {string} first */
    const drawMonth = first => {
      const dates = Array.from({ length: 31 }, (_, place) => addDays(first, place))
        .filter(date => date.startsWith(first.slice(0, 7)));
      const working = dates.filter(date => isAfterEnd(date) ? isUsual(date) : draft.isWorking(date, request));
      return h('section', { key: first, class: 'month' },
        h('h3', {}, day(first, { month: 'long' }), h('small', {}, words.count(working.length))),
        Weekdays.map((_, weekday) => h('small', { 'aria-hidden': 'true' }, weekdayName(weekday, 'narrow'))),
        Array.from({ length: weekdayOf(first) }, () => h('span')),
        dates.map(drawDay));
    };

    /** @param {number} other @param {string} sign */
    const drawTurn = (other, sign) => h('button', {
      type: 'button', 'aria-label': String(other), onclick: act(() => { focused = `${other}-01-01`; }),
    }, sign);

    return [
      h('header', { key: 'turn', class: 'turn' },
        drawTurn(year - 1, '‹'), h('h2', {}, year), drawTurn(year + 1, '›'),
        h('ul', { class: 'key' }, /** @type {const} */ (['working', 'off', 'holiday', 'extra', 'unknown'])
          .map(kind => h('li', {}, h('span', { class: kind, 'aria-hidden': 'true' }, 1), words[kind])))),
      h('div', { key: 'year', class: 'year', onkeydown: moveFocus }, Array.from({ length: 12 }, (_, month) =>
        drawMonth(`${year}-${String(month + 1).padStart(2, '0')}-01`))),
    ];
  };

  /** @param {Draft} draft */
  const drawEditor = draft => {
    const { stored, request, changed } = draft;
    const isIgnored = [...request.off, ...request.on].some(date => request.through && date > request.through);
    const submit = act(event => {
      event.preventDefault();
      checkControls(event);
      return save(draft);
    });
    return h('form', { key: `editor ${stored.name}`, class: 'editor', novalidate: true, onsubmit: submit },
      stored.name && drawUse(stored, () => remove(stored).catch(sayFailure)),
      drawSettings(draft),
      drawYear(draft),
      (draft.hasChanges || !stored.name || problem) && h('div', { key: 'save', class: 'selection' },
        problem && !problem.field ? h('span', { class: 'error', role: 'alert' }, problem.message)
          : isIgnored ? h('span', { class: 'status late' }, words.ignored)
            : h('span', {}, words.unsaved(changed.length)),
        h('button', { class: 'primary' }, text.action.save),
        h('button', {
          type: 'button', class: 'plain', onclick: () => drafts.delete(stored.name) && choose(stored.name || null),
        }, words.discard)));
  };

  return {
    title: () => text.calendars.title,
    refresh: () => question.refresh(),
    hasDraft: () => [...drafts.values()].some(draft => draft.hasChanges),
    isPolled: true,
    draw() {
      if (!question.data) return h('p', { class: 'error' }, question.error);
      const { calendars } = question.data;
      const stored = chosen === '' ? undefined : calendars.find(({ name }) => name === (chosen ?? name));
      const name = stored?.name ?? '';
      const draft = drafts.get(name) ?? new Draft();
      drafts.set(name, draft);
      if (stored) draft.stored = stored;
      return [
        h('header', { class: 'title' },
          h('div', {}, h('h1', {}, text.calendars.title), h('p', { class: 'quiet' }, words.what)),
          may.changeCalendars && chosen !== '' && h('button', { onclick: () => choose('') }, words.create)),
        h('p', { class: 'tabs' }, calendars.map(calendar => h('button', {
          key: calendar.name, 'aria-pressed': String(calendar === stored), onclick: () => choose(calendar.name),
        }, calendar.name, isEnding(calendar) && h('small', { class: 'status late' }, words.ends)))),
        stored || chosen === '' ? drawEditor(draft)
          : h('p', { class: 'nothing' }, chosen ? words.missing(chosen) : words.none),
      ];
    },
  };
}

/** @param {string} name @returns {Promise<Calendar | undefined>} */
async function find(name) {
  /** @type {Answers['listCalendars']} */
  const { calendars } = await get('listCalendars');
  return calendars.find(calendar => calendar.name === name);
}

/** @param {Calendar} [calendar] */
const daysOf = calendar => JSON.stringify([calendar?.weekdays, calendar?.off, calendar?.on, calendar?.through]);

/**
 * setCalendar would replace whatever is there. An apply with the plan of its dry run is refused if the calendar has
 * changed since that dry run, and the comparison covers the time before it.
 * @param {Calendar} stored What the request was made from. @param {Draft['request']} request
 */
async function replace(stored, request) {
  const body = { set: AnySet, calendars: [request] };
  const { plan } = await post('apply', { ...body, dry_run: true });
  const present = await find(request.name);
  if (!stored.name && present) throw mistakeAt('calendar_name', words.taken(request.name));
  if (stored.name && daysOf(present) !== daysOf(stored)) throw new Error(words.changedMeanwhile);
  try {
    if (plan) await post('apply', { ...body, plan });
  } catch (failure) {
    const isOutdated = failure instanceof ApiError && failure.reason === 'concurrent_change';
    throw isOutdated ? new Error(words.changedMeanwhile, { cause: failure }) : failure;
  }
}

/** Shows the changed days and the runs that they change. @param {Draft} draft @param {CalendarEffect} effect */
function confirmSave(draft, effect) {
  const { stored, changed } = draft;
  const days = firstOf(changed.map(date => `${longDate(date)}: ${draft.isWorking(date) ? words.working : words.off}`));
  const runs = describeEffect(effect);
  return confirmLoss({ title: words.saveTitle(stored.name), subject: days, ...runs, action: text.action.save });
}

/** Which tasks use a calendar, and when it ends. @param {Calendar} calendar @param {() => void} remove */
function drawUse(calendar, remove) {
  const { name, through, tasks, used_by } = calendar;
  return h('div', { key: 'use', class: 'use' },
    h('p', { class: isEnding(calendar) && 'warning' },
      through ? (through < today() ? words.ended : words.endsOn)(longDate(through)) : words.endless),
    h('ul', { class: 'names' },
      h('li', { class: 'quiet' }, tasks > 0 ? words.usedBy : words.unused),
      used_by.map(({ task_id, name }) => h('li', {}, linkTo({ task_id, name: name ?? '' }))),
      tasks > used_by.length && h('li', {},
        h('a', { class: 'name', href: `/tasks?calendar=${encodeURIComponent(name)}` }, text.now.all(number(tasks)))),
      tasks === 0 && may.changeCalendars
        && h('li', {}, h('button', { type: 'button', onclick: remove }, text.action.remove))));
}
