// Which page is open. A page draws itself from what it knows, and asks the API when something is new.

import { h, render, reveal } from './elements.js';
import { now as unixNow, text } from './language.js';
import { confirmLoss, hasTypedDialog } from './notices.js';
import { ownPath, prefix } from './paths.js';
import { words } from '../texts/frame.js';

/**
 * @typedef {object} Page
 * @property {() => string} title
 * @property {() => import('./elements.js').Content} draw Called after every change, and each second.
 * @property {() => Promise<unknown>} refresh Asks the API for what may be new.
 * @property {() => string | undefined} [zone] The zone of its times, if it is about one periodic task.
 * @property {() => boolean} [hasDraft] Whether leaving it would drop what somebody has typed.
 * @property {() => Promise<string>} [translation] Its address in the other language, if it has another there.
 * @property {boolean} [isPolled] It shows things that change without an event.
 * @property {boolean} [isLoaded] Set after its first refresh.
 * @property {number} [waits] For how many answers it waits.
 * @property {boolean} [hasMissed] Whether some of its data could not be renewed since its last refresh ended.
 * @property {{ reason: string }} [old] Set until a refresh renews all its data. The reason is the node's, or empty.
 * @property {number} [renewedAt] When that last happened, in Unix seconds.
 */

/**
 * @typedef {object} Route
 * @property {RegExp} path
 * @property {() => Promise<{ open: (...parts: string[]) => Page }>} load
 * @property {boolean} [isOnDemand] It is loaded only when somebody opens it.
 */

/** @type {Route[]} */
let routes = [];

/** @type {(page: Page) => import('./elements.js').Content} */
let frame = () => [];

/** Milliseconds between refreshes, so that a change shows within a second. */
const ShortestPause = 900;

/** The pause while nothing changes. */
const QuietPause = 5000;
let changedAt = 0;
let askedAt = 0;

/** The pause that a busy node asks for. It outlasts short gaps in the load, unless somebody uses the page. */
let busy = { pause: 0, until: 0 };
const busyPause = () => performance.now() < busy.until && !navigator.userActivation?.isActive ? busy.pause : 0;

/** @type {Page} */
let page;

/** The address of the open page. After Back, the browser already shows another. */
let pageAddress = '';

/** Refreshes the open page. */
let ask = () => {};

let isDrawingDue = false;

/** Draws what changes by itself, such as the time. */
let nextTick = 0;

/**
 * @param {Route[]} all The first whose path fits is opened, with the parts that its path captures.
 * @param {typeof frame} drawFrame What is around every page.
 */
export async function start(all, drawFrame) {
  routes = all;
  frame = drawFrame;
  addEventListener('popstate', async () => await mayLeave() ? open() : history.pushState(null, '', pageAddress));
  addEventListener('beforeunload', event => hasDraft() && event.preventDefault());
  addEventListener('scrollend', () => page?.isLoaded && history.replaceState({ top: scrollY }, ''));
  document.addEventListener('click', followLink);
  await open();
  // Load the other pages too, in case the node goes away.
  setTimeout(() => Promise.allSettled(all.map(route => route.isOnDemand || route.load())), 400);
}

/** Whether the reader has agreed to a reload. The browser must not ask again. */
let isReloading = false;

/** Whether a reload would drop what somebody has typed, on the page or in a dialog. */
export const hasDraft = () => !isReloading && (Boolean(page?.hasDraft?.()) || hasTypedDialog());

/** Asks before what is typed on the page is dropped. */
export const mayLeave = async () => !page?.hasDraft?.() || confirmLoss(text.draft);

/** Makes a change that needs a reload, unless the reader wants to keep a draft. @param {() => unknown} change */
export async function reloadAfter(change) {
  if (!await mayLeave()) return;
  await change();
  isReloading = true;
  location.reload();
}

/** @param {string} address @param {'pushState' | 'replaceState'} [how] */
export async function navigate(address, how = 'pushState') {
  if (!await mayLeave()) return;
  history[how](null, '', prefix + address);
  await open();
  scrollTo(0, 0);
  document.getElementById('main')?.focus();
}

/** Draws the page soon, and only once. An animation frame would cost a picture even if nothing changes. */
export function redraw() {
  if (!isDrawingDue) setTimeout(drawOrWait);
  isDrawingDue = true;
}

/** The open page says that it waits, until the answer has come. @param {Promise<void>} answer Never fails. */
export async function waitFor(answer) {
  const own = page ?? {};
  own.waits = (own.waits ?? 0) + 1;
  redraw();
  await answer;
  own.waits--;
  redraw();
}

/**
 * Call this when a request begins, because another page may be open when it fails.
 * @returns {(reason: string) => void} Greys the page that is open now.
 */
export function greyer() {
  const own = page ?? {};
  return reason => {
    Object.assign(own, { hasMissed: true, old: { reason } });
    redraw();
  };
}

function drawOrWait() {
  if (isPressed() || document.hidden) requestAnimationFrame(drawOrWait);
  else draw();
}

/** @param {import('./live.js').News} news */
export function refresh(news) {
  const now = performance.now();
  if (news !== 'quiet') changedAt = now;
  if (news === 'cluster') busy.until = 0;
  if (typeof news === 'number') busy = { pause: news * 1000, until: now + 2000 };
  const mayBeOld = page.isPolled || now - changedAt < QuietPause;
  if (now - askedAt >= (busyPause() || (mayBeOld ? 0 : QuietPause))) ask();
}

/** News during a refresh causes one more. @param {Page} own */
function refresher(own) {
  let isBusy = false;
  let isNew = false;
  return async () => {
    isNew = true;
    if (isBusy) return;
    isBusy = true;
    while (isNew && own === page) {
      isNew = false;
      askedAt = performance.now();
      const pause = new Promise(resolve => setTimeout(resolve, ShortestPause));
      await page.refresh();
      if (!own.isLoaded && own === page) returnToPlace();
      own.isLoaded = true;
      if (!own.hasMissed) Object.assign(own, { old: undefined, renewedAt: unixNow() });
      own.hasMissed = false;
      redraw();
      await pause;
    }
    isBusy = false;
  };
}

/** After Back, the browser scrolls too early: the page is empty until its data has come. */
function returnToPlace() {
  const top = history.state?.top;
  if (!top) return;
  draw();
  scrollTo(0, top);
}

function draw() {
  isDrawingDue = false;
  clearTimeout(nextTick);
  nextTick = setTimeout(redraw, busyPause() + 1100);
  const title = `${reveal(page.title())} · xcron`;
  if (document.title !== title) document.title = title;
  const around = [];
  for (let one = document.activeElement; one instanceof HTMLElement; one = one.parentElement) around.push(one);
  render(document.body, frame(page));
  if (around[0] !== document.activeElement) keepFocus(around);
}

/**
 * An element that has moved has lost the focus, and gets it back. If it is gone, its list or section gets the focus.
 * The button of the next row does not, because a second Enter would press it.
 * @param {HTMLElement[]} around The element that had the focus, and those around it.
 */
function keepFocus(around) {
  const nearest = around.find(one => one.isConnected);
  if (nearest && nearest !== around[0]) nearest.tabIndex = -1;
  nearest?.focus({ preventScroll: true });
}

/** Stands for a page whose code has not come. A browser does not try a failed import again, but a reload does. */
const Unloaded = {
  /** @type {(...parts: string[]) => Page} */
  open: () => ({
    title: () => text.loading,
    draw: () => h('p', { class: 'nothing' }, words.unloaded),
    refresh: () => fetch(location.href, { headers: { Accept: 'text/html' }, cache: 'no-store' })
      .then(response => response.ok && location.reload(), () => {}),
  }),
};

/** A part that is not valid in an address stays as it is, and its page finds nothing. @param {string} part */
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

async function open() {
  for (const route of routes) {
    const parts = ownPath().match(route.path);
    if (!parts) continue;
    const module = await (page ? route.load().catch(() => Unloaded) : route.load());
    if (parts.input !== ownPath()) return;
    page = module.open(...parts.slice(1).map(decode));
    pageAddress = location.href;
    ask = refresher(page);
    draw();
    ask();
    return;
  }
}

/** @param {MouseEvent} event */
function followLink(event) {
  const link = event.target instanceof Element && event.target.closest('a');
  const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
  if (!link || !isPlain || link.origin !== location.origin || link.hash) return;
  event.preventDefault();
  navigate(ownPath(link.pathname) + link.search);
}

// Live data must not move what the reader is about to press. Nothing is drawn during a click, and a list keeps its
// rows in place while the reader works in it. A pointer or a focus that is only left there holds nothing.

/** Milliseconds after the last key or move. A pointer on a control counts for longer, because it is about to click. */
const RestsAfter = 2000;
const RestsOnControlAfter = 10_000;

/** Milliseconds. A press on a menu of the browser has no end event. */
const LongestPress = 10_000;

/** Milliseconds from lifting a finger to the click that comes of it. */
const ClickWithin = 50;

const Pressable = ':is(a, button, input, select, textarea)';

const canHover = matchMedia('(hover: hover)');
let movedAt = -Infinity;
let typedAt = -Infinity;
let pressedUntil = -Infinity;

/** @param {number} milliseconds */
const holdFor = milliseconds => { pressedUntil = performance.now() + milliseconds; };

/** Whether a click has begun and not ended. */
const isPressed = () => performance.now() < pressedUntil;

addEventListener('pointermove', () => { movedAt = performance.now(); });
addEventListener('keydown', () => { typedAt = performance.now(); });
addEventListener('pointerdown', event => {
  if (event.button === 0 && !(event.target instanceof HTMLSelectElement)) holdFor(LongestPress);
}, true);
addEventListener('pointerup', () => holdFor(ClickWithin), true);
addEventListener('pointercancel', () => holdFor(0));
addEventListener('click', () => holdFor(0));

/** @type {Map<string, any[]>} What each list shows, by its name. */
const shownLists = new Map();

/**
 * The rows to show. While the reader works in the list, new rows wait.
 * @template T
 * @param {string} name
 * @param {T[]} items As they are now.
 * @param {(item: T) => string | null | undefined} keyOf Includes whatever can change the height of a row.
 * @param {string} [area] The id of the element in which nothing may move; by default the name.
 * @returns {T[]}
 */
export function holdStill(name, items, keyOf, area = name) {
  const latest = new Map(items.map(item => [keyOf(item), item]));
  const kept = isBusyIn(area) ? (shownLists.get(name) ?? items).map(item => latest.get(keyOf(item)) ?? item) : items;
  shownLists.set(name, kept);
  return kept;
}

/** Shows a list anew, since the reader asked for another one. @param {string} name */
export const release = name => shownLists.delete(name);

/** @param {string} id */
function isBusyIn(id) {
  const area = document.getElementById(id);
  if (!area) return false;
  const restsAfter = area.querySelector(`${Pressable}:hover`) ? RestsOnControlAfter : RestsAfter;
  const isPointedAt = canHover.matches && area.matches(':hover') && performance.now() - movedAt < restsAfter;
  const isTypedIn = area.querySelector(':focus-visible') !== null && performance.now() - typedAt < RestsAfter;
  return isPointedAt || isTypedIn;
}
