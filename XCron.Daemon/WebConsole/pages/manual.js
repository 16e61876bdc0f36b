// The manual of this version. The node has its Markdown files, so it needs no internet.

import { h, loadStyles } from '../core/elements.js';
import { language, text } from '../core/language.js';
import { drawMarkdown } from '../parts/markdown.js';

/** The files of the repository that the node has. */
const Included = /^\/(docs\/.*|(XCron\.Client|clients\/java)\/README\w*)\.md$/;

await loadStyles(new URL('manual.css', import.meta.url));

/** @param {string} path In the repository, with a / in front. */
const fileAt = path => new URL(`../manual${path}`, import.meta.url).href;

/** @param {string} name The path of the page in the repository. @returns {import('../core/router.js').Page} */
export function open(name) {
  const own = new URL(`file:///${name || (language === 'zh' ? 'docs/zh/README.md' : 'docs/README.md')}`);
  /** @type {import('../core/elements.js').Content} */
  let content;
  let hasScrolled = false;

  /** @param {string} target @param {boolean} isImage */
  const resolve = (target, isImage) => {
    const { protocol, pathname, hash } = new URL(target, own);
    if (protocol !== 'file:') return protocol === 'https:' && !isImage ? target : undefined;
    return isImage ? fileAt(pathname) : Included.test(pathname) ? `/manual${pathname}${hash}` : undefined;
  };

  const scrollToSection = () => document.getElementById(decodeURIComponent(location.hash.slice(1)))?.scrollIntoView();

  return {
    title: () => text.manual.title,
    async refresh() {
      if (content) return;
      const response = Included.test(own.pathname) && await fetch(fileAt(own.pathname)).catch(() => null);
      if (response === null) return;
      content = response && response.ok ? drawMarkdown(await response.text(), resolve)
        : h('h1', {}, text.manual.missing);
    },
    draw() {
      if (content && !hasScrolled) setTimeout(scrollToSection);
      hasScrolled = Boolean(content);
      return h('article', { id: 'manual-page' }, content);
    },
  };
}
