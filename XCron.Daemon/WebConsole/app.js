// Starts the console: finds out who is looking, opens the page of the address, and keeps it up to date.

import { may, NodeGone, signIn } from './core/api.js';
import { h } from './core/elements.js';
import { language, otherLanguage, switchLanguage, text } from './core/language.js';
import { connection, follow, pause } from './core/live.js';
import { drawNotices } from './core/notices.js';
import { navigate, redraw, refresh, start } from './core/router.js';
import { time } from './core/time.js';
import { openAlerts } from './pages/alerts.js';
import { openCalendar } from './pages/calendar.js';
import { openCluster } from './pages/cluster.js';
import { openDoor } from './pages/door.js';
import { openEdit } from './pages/edit.js';
import { openFailures } from './pages/failures.js';
import { openNow } from './pages/now.js';
import { openQueues } from './pages/queues.js';
import { openTask } from './pages/task.js';
import { openTasks } from './pages/tasks.js';

const Routes = [
  { path: /^\/tasks$/, open: openTasks },
  { path: /^\/tasks\/([^/]+)$/, open: openTask },
  { path: /^\/tasks\/([^/]+)\/edit$/, open: openEdit },
  { path: /^\/new$/, open: openEdit },
  { path: /^\/queues$/, open: openQueues },
  { path: /^\/failures$/, open: openFailures },
  { path: /^\/calendar$/, open: openCalendar },
  { path: /^\/alerts$/, open: openAlerts },
  { path: /^\/cluster$/, open: openCluster },
  { path: /^/, open: openNow },
];

const Links = /** @type {const} */ (['now', 'tasks', 'failures', 'calendar', 'queues', 'alerts', 'cluster']);

/** Four columns of the time axis, two of them still to come. */
const Mark = h('svg', { width: 18, height: 16, 'aria-hidden': 'true' }, [6, 0, 4, 9].map((y, place) =>
  h('rect', { x: place * 5, y, width: 3, height: 16 - y, rx: 1, opacity: place < 2 ? 1 : .45 })));

/** @param {import('./core/router.js').Page} page */
function drawFrame(page) {
  return [
    h('a', { class: 'skip', href: '#main' }, text.skip),
    h('nav', { 'aria-label': text.pages },
      h('a', { class: 'brand', href: '/' }, Mark, 'xcron'),
      h('div', { class: 'links' }, Links.map(name => {
        const href = name === 'now' ? '/' : `/${name}`;
        const isOpen = name === 'now' ? location.pathname === '/' : location.pathname.startsWith(href);
        return h('a', { href, 'aria-current': isOpen && 'page' }, text[name].title);
      })),
      h('span', { class: 'end' },
        h('button', { class: 'plain', lang: otherLanguage, onclick: switchLanguage }, text.otherLanguage),
        may.write && h('a', {
          class: 'button primary', href: '/new', title: 'n', 'aria-keyshortcuts': 'n',
        }, text.action.create))),
    h('main', { id: 'main', tabindex: -1, class: connection.state === 'gone' && 'old' }, page.draw()),
    drawNotices(connection.state === 'gone' && [text.gone, time(connection.heard)]),
  ];
}

/** @param {KeyboardEvent} event `/` searches, `n` makes a new task. */
function followKey(event) {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (isTyping || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return;
  if (event.key === 'n' && may.write) navigate('/new');
  else if (event.key === '/') {
    if (location.pathname !== '/tasks') navigate('/tasks');
    document.getElementById('search')?.focus();
  } else return;
  event.preventDefault();
}

/** Whether the API lets this reader in. It is asked again until it answers. @returns {Promise<boolean>} */
const isAdmitted = () => signIn().then(() => true, failure => failure instanceof NodeGone && pause().then(isAdmitted));

document.documentElement.lang = language;
addEventListener('keydown', followKey);
if (await isAdmitted()) {
  start(Routes, drawFrame);
  follow(refresh, redraw);
} else {
  start([{ path: /^/, open: openDoor }], drawFrame);
}
