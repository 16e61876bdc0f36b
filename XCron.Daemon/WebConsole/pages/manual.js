// The manual of this version. The node has its Markdown files, so it needs no internet. The first page is the menu.

import { h, loadStyles } from '../core/elements.js';
import { language, text } from '../core/language.js';
import { redraw } from '../core/router.js';
import { search, sectionsOf } from '../parts/manual-search.js';
import { drawMarkdown } from '../parts/markdown.js';

await loadStyles(new URL('manual.css', import.meta.url));

/** @typedef {{ heading: string, pages: { title: string, path: string }[] }} Part */

/** @param {string} path In the repository, with a / in front. */
const fileAt = path => new URL(`../manual${path}`, import.meta.url).href;

/** Empty if the node has no such file. @param {string} path */
async function read(path) {
  const response = await fetch(fileAt(path));
  return response.ok ? response.text() : '';
}

/** @param {string} folder That of the language. @returns {Promise<Part[]>} */
async function readMenu(folder) {
  return (await read(`${folder}README.md`)).split(/^## /m).slice(1).map(part => ({
    heading: part.split('\n')[0].trim(),
    pages: [...part.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)]
      .map(([, title, target]) => ({ title, path: new URL(target, `file://${folder}`).pathname })),
  })).filter(part => part.pages.length > 0);
}

/** @param {string} path @param {string} source */
function drawFile(path, source) {
  /** @param {string} target @param {boolean} isImage */
  const resolve = (target, isImage) => {
    const { protocol, pathname, hash } = new URL(target, `file://${path}`);
    if (protocol !== 'file:') return protocol === 'https:' && !isImage ? target : undefined;
    return isImage ? fileAt(pathname) : `/manual${pathname}${hash}`;
  };

  if (!source) return h('h1', {}, text.manual.missing);
  return path.endsWith('.md') ? drawMarkdown(source, resolve)
    : [h('h1', {}, path.split('/').pop()), h('pre', { tabindex: 0 }, source)];
}

/** @param {string} name The path of the page in the repository. @returns {import('../core/router.js').Page} */
export function open(name) {
  const folder = language === 'zh' ? '/docs/zh/' : '/docs/';
  const path = name === 'problems' ? `${folder}operate/problems.md`
    : name ? new URL(`file:///${name}`).pathname : `${folder}README.md`;

  /** @type {import('../core/elements.js').Content} */
  let content;
  /** @type {Part[]} */
  let menu = [];
  /** @type {import('../parts/manual-search.js').Section[] | undefined} Read when somebody searches. */
  let sections;
  let query = '';

  // After Back, the router returns to where the reader was.
  let hasScrolled = Boolean(history.state?.top);

  const scrollToSection = () => document.getElementById(decodeURIComponent(location.hash.slice(1)))?.scrollIntoView();

  const readSections = async () => {
    const pages = menu.flatMap(part => part.pages);
    return (await Promise.all(pages.map(async page => sectionsOf(page.path, await read(page.path))))).flat();
  };

  /** @type {Promise<typeof sections> | undefined} */
  let reading;

  /** @param {string} typed */
  const find = async typed => {
    query = typed;
    sections = await (reading ??= readSections().catch(() => undefined));
    if (!sections) reading = undefined;
    redraw();
  };

  /** A result can be on the page that is open. */
  const closeSearch = () => {
    query = '';
    hasScrolled = false;
    setTimeout(redraw);
  };

  const drawResults = () => {
    const found = search(sections ?? [], query);
    return found.length === 0 ? h('p', { class: 'quiet' }, text.manual.nothing) : found.map(one => h('p', {},
      h('a', { href: `/manual${one.path}#${one.anchor}`, onclick: closeSearch },
        one.page === one.heading ? one.page : `${one.page} › ${one.heading}`),
      h('br'), one.excerpt));
  };

  const drawMenu = () => h('nav', { id: 'manual-menu', 'aria-label': text.manual.contents }, menu.map(part => [
    h('h2', {}, part.heading),
    part.pages.map(page =>
      h('a', { href: `/manual${page.path}`, 'aria-current': page.path === path && 'page' }, page.title)),
  ]));

  return {
    title: () => text.manual.title,
    async translation() {
      const other = path.replace(/^\/docs\/(zh\/)?/, language === 'zh' ? '/docs/' : '/docs/zh/');
      return await read(other).catch(() => '') && `/manual${other}`;
    },
    async refresh() {
      if (content) return;
      const loaded = await Promise.all([read(path), readMenu(folder)]).catch(() => null);
      if (loaded) [content, menu] = [drawFile(path, loaded[0]), loaded[1]];
    },
    draw() {
      if (content && !hasScrolled) setTimeout(scrollToSection);
      hasScrolled ||= Boolean(content);
      const isSearching = Boolean(query.trim() && sections);
      return content && h('div', { id: 'manual' },
        h('input', {
          id: 'manual-search', type: 'search', value: query, 'aria-label': text.manual.search,
          placeholder: text.manual.search,
          oninput: (/** @type {{ target: HTMLInputElement }} */ event) => find(event.target.value),
        }),
        h('article', { key: isSearching ? 'results' : 'page', id: 'manual-page' },
          isSearching ? drawResults() : content),
        drawMenu());
    },
  };
}
