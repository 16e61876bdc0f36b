// Finds the sections of the manual that have all of some words. It needs no word breaks, so it works for Chinese.

import { anchorOf } from './markdown.js';

const MaxResults = 30;
const ExcerptLength = 160;
const Markup = /\]\([^)]*\)|!?\[|```\w*|\*\*|---|^\s*>|[`|]/g;

/** A word in a heading counts as much as this many in the text. */
const HeadingWeight = 10;

/** @typedef {{ path: string, page: string, heading: string, anchor: string, body: string }} Section */

/** @param {string} path @param {string} source @returns {Section[]} */
export function sectionsOf(path, source) {
  /** @type {Section[]} */
  const sections = [];
  let isCode = false;
  for (const line of source.split(/\r?\n/)) {
    if (line.trim().startsWith('```')) isCode = !isCode;
    const [, heading] = isCode ? [] : line.match(/^#+ (.*)/) ?? [];
    if (heading) {
      sections.push({ path, page: sections[0]?.page ?? heading, heading, anchor: anchorOf(heading), body: '' });
    } else if (sections.length > 0) {
      sections[sections.length - 1].body += ` ${line.replace(Markup, '').trim()}`;
    }
  }
  return sections;
}

/** The best first. Written pages come before the reference. @param {Section[]} sections @param {string} query */
export function search(sections, query) {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  const count = (/** @type {string} */ text, /** @type {string} */ word) => text.toLowerCase().split(word).length - 1;
  const scored = sections.map(section => {
    const scores = words.map(word =>
      HeadingWeight * count(section.heading, word) + count(section.page, word) + count(section.body, word));
    const weight = section.path.includes('/reference/') ? 1 / HeadingWeight : 1;
    return { section, score: scores.includes(0) ? 0 : weight * scores.reduce((sum, one) => sum + one, 0) };
  });
  return scored.filter(({ score }) => score > 0).sort((one, other) => other.score - one.score).slice(0, MaxResults)
    .map(({ section }) => ({ ...section, excerpt: excerptOf(section.body, words[0]) }));
}

/** @param {string} body @param {string} word */
function excerptOf(body, word) {
  const start = Math.max(0, body.toLowerCase().indexOf(word) - ExcerptLength / 4);
  const end = start + ExcerptLength;
  return `${start > 0 ? '…' : ''}${body.slice(start, end).trim()}${end < body.length ? '…' : ''}`;
}
