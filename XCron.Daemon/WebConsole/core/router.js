// Which page is open. A page draws itself from what it knows, and asks the API when something is new.

import { render } from './elements.js';
import { isPressed } from './still.js';

/**
 * @typedef {object} Page
 * @property {() => string} title
 * @property {() => import('./elements.js').Content} draw Called after every change, and each second.
 * @property {() => Promise<unknown>} refresh Asks the API for what may be new.
 * @property {boolean} [isPolled] It shows things that change without an event.
 * @typedef {{ path: RegExp, load: () => Promise<{ open: (...parts: string[]) => Page }> }} Route
 */

/** @type {Route[]} */
let routes = [];

/** @type {(page: Page) => import('./elements.js').Content} */
let frame = () => [];

/** Milliseconds between refreshes, so that a change shows within a second. */
const ShortestPause = 900;

/** The pause while nothing changes, or while the node is busy and nobody uses the page. */
const LongestPause = 5000;
let changedAt = 0;
let askedAt = 0;
let isWaiting = false;

/** @type {Page} */
let page;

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
  addEventListener('popstate', open);
  document.addEventListener('click', followLink);
  await open();
  // Load the other pages too, in case the node goes away.
  setTimeout(() => Promise.allSettled(all.map(route => route.load())), 400);
}

/** @param {string} address */
export async function navigate(address) {
  history.pushState(null, '', address);
  await open().catch(() => location.reload()); // A failed import is not tried again.
  scrollTo(0, 0);
  document.getElementById('main')?.focus();
}

/** Draws the page soon, and only once. An animation frame would cost a picture even if nothing changes. */
export function redraw() {
  if (!isDrawingDue) setTimeout(drawOrWait);
  isDrawingDue = true;
}

function drawOrWait() {
  if (isPressed() || document.hidden) requestAnimationFrame(drawOrWait);
  else draw();
}

/** @param {import('./live.js').News} news */
export function refresh(news) {
  const now = performance.now();
  if (news !== 'quiet') changedAt = now;
  isWaiting = news === 'busy' && !navigator.userActivation?.isActive;
  const mayBeOld = page.isPolled || now - changedAt < LongestPause;
  if (mayBeOld && !isWaiting || now - askedAt > LongestPause) ask();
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
      redraw();
      await pause;
    }
    isBusy = false;
  };
}

function draw() {
  isDrawingDue = false;
  clearTimeout(nextTick);
  nextTick = setTimeout(redraw, isWaiting ? 2 * LongestPause : 1100);
  const title = `${page.title()} · xcron`;
  if (document.title !== title) document.title = title;
  const focused = document.activeElement;
  render(document.body, frame(page));

  // An element that got another place among its siblings has lost the focus.
  if (focused !== document.activeElement && focused instanceof HTMLElement) focused.focus({ preventScroll: true });
}

async function open() {
  for (const route of routes) {
    const parts = location.pathname.match(route.path);
    if (!parts) continue;
    const module = await route.load();
    if (parts.input !== location.pathname) return;
    page = module.open(...parts.slice(1).map(decodeURIComponent));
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
  navigate(link.pathname + link.search);
}
