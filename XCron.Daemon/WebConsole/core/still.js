// Live data must not move what the reader is about to press. Nothing is drawn during a click, and a list keeps its
// rows in place while the reader works in it.

/** Milliseconds. A pointer that rests for longer counts only if it is on a control. */
const RestsAfter = 2000;

/** Milliseconds. A press on a menu of the browser has no end event. */
const LongestPress = 10_000;

/** Milliseconds from lifting a finger to the click that comes of it. */
const ClickWithin = 50;

const Pressable = ':is(a, button, input, select, textarea)';

const canHover = matchMedia('(hover: hover)');
let movedAt = -Infinity;
let pressedUntil = -Infinity;

/** @param {number} milliseconds */
const holdFor = milliseconds => { pressedUntil = performance.now() + milliseconds; };

/** Whether a click has begun and not ended. */
export const isPressed = () => performance.now() < pressedUntil;

addEventListener('pointermove', () => { movedAt = performance.now(); });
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
  const isPointedAt = canHover.matches && area.matches(':hover')
    && (performance.now() - movedAt < RestsAfter || area.querySelector(`${Pressable}:hover`));
  return Boolean(isPointedAt || area.querySelector(':focus-visible'));
}
