// h() describes an element, and render() changes only what differs from the description, so that focus, selection and
// half-typed text stay. Names, errors and answers come from strangers, so text is never read as HTML.

import { prefix } from './paths.js';

/**
 * @typedef {{ tag: string, key: string | undefined, properties: Record<string, any>, children: Child[] }} Description
 * @typedef {Description | string} Child
 * @typedef {Child | number | false | null | undefined | Contents} Content What is nothing is left out.
 * @typedef {{ length: number, [place: number]: Content }} Contents An array of the same, and so on.
 * @typedef {{ description: Child, node: Element | Text }} Drawn
 */

const SvgNamespace = 'http://www.w3.org/2000/svg';

/** These are set as properties: as attributes they are only the initial value. */
const LiveProperties = new Set(['value', 'checked', 'indeterminate', 'open']);

/** Characters that are not seen, or that reverse the text around them. */
const Unseen = /[\u00ad\u061c\u200b\u200e\u200f\u202a-\u202e\u2060-\u2069\ufeff]/g;

/** Writes such characters as JSON does. @param {string} text */
export const reveal = text => text.replace(Unseen, sign => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** @type {WeakMap<Element, Drawn[]>} What render() last drew into an element. */
const drawnIn = new WeakMap();

/**
 * @param {string} tag
 * @param {Record<string, any>} properties Attributes, handlers such as onclick, and `key`: which of its siblings it is.
 * @param {Content[]} children
 * @returns {Description}
 */
export function h(tag, properties = {}, ...children) {
  return { tag, key: properties.key, properties, children: flatten(children) };
}

/**
 * @param {Element} parent
 * @param {Content[]} children
 */
export function render(parent, ...children) {
  drawChildren(parent, flatten(children));
}

/** @param {Element} parent @param {Child[]} children */
function drawChildren(parent, children) {
  const before = drawnIn.get(parent) ?? [];

  // Usually the same children are in the same places.
  if (before.length === children.length && before.every(({ description }, place) =>
    isSameKind(description, children[place]) && keyOf(description) === keyOf(children[place]))) {
    children.forEach((child, place) => { before[place] = change(before[place], child); });
    return;
  }

  const named = new Map(before.filter(hasKey).map(drawn => [keyOf(drawn.description), drawn]));
  const unnamed = before.filter(drawn => !hasKey(drawn));
  const after = children.map(child => {
    const key = keyOf(child);
    if (key === undefined) {
      // The next one of its kind: what stands before that is no longer there.
      const place = unnamed.findIndex(drawn => isSameKind(drawn.description, child));
      return place < 0 ? create(child, parent) : change(unnamed.splice(0, place + 1)[place], child);
    }
    const last = named.get(key);
    named.delete(key);
    return last && isSameKind(last.description, child) ? change(last, child) : create(child, parent);
  });

  const kept = new Set(after.map(drawn => drawn.node));
  before.forEach(drawn => kept.has(drawn.node) || drawn.node.remove());
  after.forEach((drawn, place) => {
    const there = parent.childNodes[place];
    if (there !== drawn.node) parent.insertBefore(drawn.node, there ?? null);
  });
  drawnIn.set(parent, after);
}

/** @param {any[]} children @param {Child[]} flat @returns {Child[]} */
function flatten(children, flat = []) {
  for (const child of children) {
    if (Array.isArray(child)) flatten(child, flat);
    else if (typeof child === 'number') flat.push(String(child));
    else if (child) flat.push(typeof child === 'string' ? reveal(child) : child);
  }
  return flat;
}

/** @param {Drawn} drawn */
const hasKey = drawn => keyOf(drawn.description) !== undefined;

/** @param {Child} child */
const keyOf = child => (typeof child === 'string' ? undefined : child.key);

/** @param {Child} one @param {Child} other */
const isSameKind = (one, other) =>
  typeof one === 'string' || typeof other === 'string' ? typeof one === typeof other : one.tag === other.tag;

/** @param {Child} child @param {Element} parent @returns {Drawn} */
function create(child, parent) {
  if (typeof child === 'string') return { description: child, node: document.createTextNode(child) };
  const namespace = child.tag === 'svg' ? SvgNamespace : parent.namespaceURI;
  const node = document.createElementNS(namespace, child.tag);
  drawChildren(node, child.children);
  setProperties(node, {}, child.properties);
  return { description: child, node };
}

/** @param {Drawn} last @param {Child} child @returns {Drawn} */
function change(last, child) {
  if (last.description === child) return last;
  if (typeof child === 'string' || typeof last.description === 'string') {
    if (last.description !== child) last.node.textContent = /** @type {string} */ (child);
  } else {
    const node = /** @type {Element} */ (last.node);
    drawChildren(node, child.children);
    setProperties(node, last.description.properties, child.properties);
  }
  return { description: child, node: last.node };
}

/** @param {Element} node @param {Record<string, any>} before @param {Record<string, any>} after */
function setProperties(node, before, after) {
  for (const name in { ...before, ...after }) {
    const value = after[name];
    if (value === before[name] || name === 'key') continue;
    if (LiveProperties.has(name)) setLive(/** @type {any} */ (node), name, value);
    else if (value && (name === 'onclick' || name === 'onsubmit')) /** @type {any} */ (node)[name] = oneAtATime(value);
    else if (name.startsWith('on')) /** @type {any} */ (node)[name] = value ?? null;
    else if (value === undefined || value === null || value === false) node.removeAttribute(name);
    else if (name === 'href' && value.startsWith('/')) node.setAttribute(name, prefix + value);
    else if (name === 'title') node.setAttribute(name, reveal(value));
    else node.setAttribute(name, value === true ? '' : String(value));
  }
}

/** Whether the last click has started an action, or answered a question. */
let hasActed = false;

/** A handler that returns a promise is an action. Its button does nothing until that ends. @param {Function} handler */
const oneAtATime = handler => (/** @type {any} */ event) => {
  const button = event.submitter ?? event.currentTarget;
  if (button.ariaDisabled) return event.preventDefault();
  const action = handler(event);
  if (!(action instanceof Promise)) return;
  button.ariaDisabled = 'true';
  action.finally(() => { button.ariaDisabled = null; });

  // What ends at once, such as a step to the next year, can be clicked as fast as the reader likes.
  setTimeout(() => { hasActed = button.ariaDisabled !== null; });
};

// The second half of a double click would press whatever has appeared in the button's place, such as Resume.
addEventListener('click', event => {
  if (event.detail > 1 && hasActed) {
    event.preventDefault();
    event.stopPropagation();
  } else {
    hasActed = event.target instanceof Element && event.target.closest('dialog button') !== null;
  }
}, true);

/**
 * Until a date or a number is whole its value is '': setting that again would delete what is half typed.
 * @param {Record<string, any>} node @param {string} name @param {any} value
 */
function setLive(node, name, value) {
  if (node[name] !== value) node[name] = value ?? null;
}

/** Loads the styles of a part that is loaded on demand. @param {URL} address */
export const loadStyles = ({ href }) => new Promise(resolve => {
  const link = { rel: 'stylesheet', href, onload: resolve, onerror: resolve };
  document.head.append(Object.assign(document.createElement('link'), link));
});
