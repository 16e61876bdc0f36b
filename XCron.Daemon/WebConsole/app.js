// Starts the console: signs in, opens the page, and keeps it up to date.

import { key, may, NodeGone, person, signIn } from './core/api.js';
import { h } from './core/elements.js';
import { language, otherLanguage, switchLanguage, text, textOf, time } from './core/language.js';
import { connection, follow, pause } from './core/live.js';
import { drawMenu } from './core/menu.js';
import { drawNotices, sayFailure } from './core/notices.js';
import { ownPath, prefix } from './core/paths.js';
import { reloadAfter, start } from './core/router.js';
import { showInZone } from './core/zones.js';
import { followKey, SearchKey } from './parts/keys.js';
import { openSearch } from './parts/search.js';
import { drawZone } from './parts/zone-choice.js';
import { words } from './texts/frame.js';

const Routes = [
  { path: /^\/tasks$/, load: () => import('./pages/tasks.js') },
  { path: /^\/tasks\/(\d+)$/, load: () => import('./pages/task.js') },
  { path: /^\/tasks\/(\d+)\/edit$/, load: () => import('./pages/edit.js'), isOnDemand: true },
  { path: /^\/tasks\/(.+)$/, load: () => import('./pages/named.js'), isOnDemand: true },
  { path: /^\/runs$/, load: () => import('./pages/runs.js'), isOnDemand: true },
  { path: /^\/runs\/([^/]+)$/, load: () => import('./pages/run.js'), isOnDemand: true },
  { path: /^\/changes$/, load: () => import('./pages/changes.js'), isOnDemand: true },
  { path: /^\/new$/, load: () => import('./pages/edit.js'), isOnDemand: true },
  { path: /^\/queues$/, load: () => import('./pages/queues.js'), isOnDemand: true },
  { path: /^\/failures$/, load: () => import('./pages/failures.js'), isOnDemand: true },
  { path: /^\/calendar$/, load: () => import('./pages/calendar.js'), isOnDemand: true },
  { path: /^\/services$/, load: () => import('./pages/services.js'), isOnDemand: true, isOfCluster: true },
  { path: /^\/manual\b\/?(.*)$/, load: () => import('./pages/manual.js'), isOnDemand: true },
  { path: /^\/calendars$/, load: () => import('./pages/calendars.js'), isOnDemand: true },
  { path: /^\/alerts$/, load: () => import('./pages/alerts.js'), isOnDemand: true, isOfCluster: true },
  { path: /^\/cluster$/, load: () => import('./pages/cluster.js'), isOfCluster: true },
  { path: /^/, load: () => import('./pages/now.js') },
];

const Front = /** @type {const} */ (['now', 'tasks', 'runs', 'calendar']);
const Others = /** @type {const} */ (['services', 'changes', 'queues', 'calendars', 'alerts', 'cluster', 'manual']);
const Searched = /** @type {const} */ ([...Front, 'failures', ...Others]);

/** @typedef {typeof Searched[number]} PageName */
/** @typedef {import('./core/router.js').Page} Page */

/** @param {string} path */
const routeOf = path => Routes.find(route => route.path.test(path));

/** A key with a prefix has no pages about the whole cluster. @param {string} path */
const mayOpen = path => !(may.names && routeOf(path)?.isOfCluster);

/** Four columns of the time axis, two of them still to come. */
const Mark = h('svg', { width: 18, height: 16, 'aria-hidden': 'true' }, [6, 0, 4, 9].map((y, place) =>
  h('rect', { x: place * 5, y, width: 3, height: 16 - y, rx: 1, opacity: place < 2 ? 1 : .45 })));

const signOut = () => reloadAfter(() => key.forget());

/** The link that the open page belongs to. */
function currentLink() {
  const first = ownPath().split('/')[1] || 'now';
  return first === 'failures' ? 'runs' : first;
}

/** @param {PageName} name */
const pathOf = name => name === 'now' ? '/' : `/${name}`;

/** @param {PageName} name */
const drawLink = name => mayOpen(pathOf(name)) &&
  h('a', { href: pathOf(name), 'aria-current': name === currentLink() && 'page' }, text[name].title);

function search() {
  const pages = Searched.map(name => ({ href: pathOf(name), title: text[name].title }));
  if (may.write) pages.push({ href: '/new', title: text.action.create });
  openSearch(pages.filter(page => mayOpen(page.href)));
}

const drawSearch = () => h('button', { class: 'find', onclick: search, 'aria-keyshortcuts': 'Control+K Meta+K' },
  words.search, h('kbd', { class: 'wide-only', 'aria-hidden': 'true' }, SearchKey));

/** @param {Page} page */
const translate = page => reloadAfter(async () => {
  const address = await page.translation?.();
  if (address) history.replaceState(null, '', prefix + address);
  switchLanguage();
});

/** @param {Page} page */
function drawNavigation(page) {
  const inMenu = Others.find(name => name === currentLink());
  const showsTimes = isSignedIn && currentLink() !== 'manual';
  return h('nav', { 'aria-label': text.pages },
    h('a', { class: 'brand', href: '/' }, Mark, 'xcron'),
    h('div', { class: 'links' },
      Front.map(drawLink), drawMenu(inMenu ? text[inMenu].title : text.menu, Others.map(drawLink), Boolean(inMenu))),
    h('span', { class: 'end' },
      isSignedIn && drawSearch(),
      may.names && h('code', { class: 'quiet', title: text.limited(may.names) }, `${may.names}…`),
      h('button', { class: 'plain', lang: otherLanguage, onclick: () => translate(page) }, text.otherLanguage),
      person.name && h('span', { class: 'quiet wide-only' }, person.name),
      key.get() && h('button', { class: 'plain', onclick: signOut }, text.signOut),
      may.write && h('a', {
        class: 'button primary', href: '/new', title: 'n', 'aria-keyshortcuts': 'n',
      }, text.action.create)),
    showsTimes && drawZone());
}

const signInAgain = () => import('./parts/new-key.js').then(part => part.askForKey()).catch(sayFailure);

/** Why the data of the page may be out of date. The node's state counts first. @param {Page} page */
function whyOldOf(page) {
  if (connection.isGone) return [text.gone, time(connection.heard)];
  if (connection.isLockedOut) {
    return [words.lockedOut, ' ', h('button', { class: 'plain', onclick: signInAgain }, words.signIn)];
  }
  if (connection.cutOff) return textOf(words.cutOff, connection.cutOff);
  return page.old && [text.old, time(page.renewedAt ?? connection.heard), page.old.reason && ` · ${page.old.reason}`];
}

/** @param {Page} page */
function drawFrame(page) {
  showInZone(page.zone?.());
  const whyOld = whyOldOf(page);

  // Without a majority, the node still knows its problems and which members it reaches, and has its manual.
  const isAlone = connection.cutOff === 'no_majority' && !connection.isGone && !connection.isLockedOut;
  const knowsPage = currentLink() === 'manual'
    || isAlone && (currentLink() === 'alerts' || currentLink() === 'cluster' && !page.old);
  return [
    h('a', { class: 'skip', href: '#main' }, text.skip),
    drawNavigation(page),
    h('main', { id: 'main', tabindex: -1, class: Boolean(whyOld) && !knowsPage && 'old' }, page.draw()),
    !page.isLoaded && h('p', { key: 'loading', class: 'loading' }, text.loading),
    Boolean(page.waits) && h('p', { key: 'waiting', class: 'slow-answer', role: 'status' }, text.loading),
    drawNotices(whyOld),
  ];
}

/** Whether the API lets this reader in. It is asked again until it answers. @returns {Promise<boolean>} */
const isAdmitted = () => signIn().then(({ cut_off = '' }) => {
  connection.cutOff = cut_off;
  return true;
}, failure => failure instanceof NodeGone && pause().then(isAdmitted));

document.documentElement.lang = language;
person.renew = () => import('./parts/sign-in.js').then(part => part.renew());
if (/[?&]state=xcron/.test(location.search)) await (await import('./parts/sign-in.js')).finish();
routeOf(ownPath())?.load(); // while the key is checked
const isSignedIn = await isAdmitted();
if (isSignedIn) {
  addEventListener('keydown', event => followKey(event, search));
  if (!mayOpen(ownPath())) history.replaceState(null, '', `${prefix}/`);
  await start(Routes, drawFrame);
  follow();
} else {
  start([{ path: /^/, load: () => import('./pages/door.js') }], drawFrame);
}
