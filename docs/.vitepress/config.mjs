// The manual as a web site. Its menu is README.md, as in the console. .ci/site builds it.

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import process from 'node:process';

/** The page of the repository on the web, with a / at its end. Links to files outside the manual lead there. */
const repository = process.env.SITE_REPOSITORY ?? 'https://repository.invalid/';

const base = process.env.SITE_BASE ?? '/';

/** @param {string} page The path of a page in docs. @param {string} target One of its links. */
function linkOf(page, target) {
  if (/^(\w+:|#)/.test(target)) return target;
  const path = posix.join('docs', posix.dirname(page), target);
  const isOnSite = /^docs\/(?!internals\/)[^#]*\.md(#|$)/.test(path);
  return isOnSite ? path.slice('docs'.length).replace('README.md', 'index.md') : repository + path;
}

/** @param {string} page */
function menuOf(page) {
  const source = readFileSync(new URL(`../${page}`, import.meta.url), 'utf8');
  return source.split(/^## /m).slice(1).map(part => ({
    text: part.split('\n')[0].trim(),
    items: [...part.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)]
      .map(([, text, target]) => ({ text, link: linkOf(page, target) })),
  }));
}

/**
 * Writes llms.txt, which is the menu for language models, and puts the Markdown of each page beside its HTML.
 * @param {{ srcDir: string, outDir: string, pages: string[] }} site
 */
function writeForModels({ srcDir, outDir, pages }) {
  for (const page of pages) cpSync(posix.join(srcDir, page), posix.join(outDir, page));
  const [introduction, ...sections] = readFileSync(posix.join(srcDir, 'README.md'), 'utf8').split(/^(?=## )/m);
  const summary = introduction.split('\n\n')[1].split('. ')[0];
  const menu = sections.join('').replace(/\]\((.+?)\)/g, (_, target) => {
    const link = linkOf('README.md', target);
    return `](${link.startsWith('/') ? posix.join(base, link) : link})`;
  });
  writeFileSync(posix.join(outDir, 'llms.txt'), `# xcron\n\n> ${summary}.\n\n${menu}`);
}

/** As GitHub makes it. @param {string} title */
const slugify = title => title.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-');

/** Chinese has no spaces between its words. It also runs in the browser. @param {string} text */
const tokenize = text => [...new Intl.Segmenter('zh', { granularity: 'word' }).segment(text)]
  .filter(one => one.isWordLike).map(one => one.segment);

/**
 * @typedef {object} Token
 * @property {string} type
 * @property {Token[] | null} children
 * @property {(name: string) => string} attrGet
 * @property {(name: string, value: string) => void} attrSet
 */

/** @typedef {{ tokens: Token[], env: { relativePath: string } }} Parsed */

/** @param {Parsed} parsed */
function rewriteLinks({ tokens, env }) {
  for (const link of tokens.flatMap(token => token.children ?? []).filter(token => token.type === 'link_open')) {
    link.attrSet('href', linkOf(env.relativePath, link.attrGet('href')));
  }
}

export default {
  title: 'xcron',
  base,
  buildEnd: writeForModels,
  srcExclude: ['internals/**'],
  rewrites: { 'README.md': 'index.md', 'zh/README.md': 'zh/index.md' },
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    anchor: { slugify },

    /** @param {{ core: { ruler: { push(name: string, rule: (parsed: Parsed) => void): void } } }} markdown */
    config: markdown => markdown.core.ruler.push('links', rewriteLinks),
  },
  themeConfig: { search: { provider: 'local', options: { miniSearch: { options: { tokenize } } } } },
  locales: {
    root: { label: 'English', lang: 'en', themeConfig: { sidebar: menuOf('README.md') } },
    zh: { label: '中文', lang: 'zh-CN', themeConfig: { sidebar: menuOf('zh/README.md') } },
  },
};
