// The part of Markdown that the manual uses. Anything else stays text, and HTML does too.

import { h } from '../core/elements.js';

/** @typedef {import('../core/elements.js').Content} Content */
/** @typedef {(target: string, isImage: boolean) => string | undefined} Resolve Without a result, it is only text. */

const Inline = /(`+)(.+?)\1|(!?)\[((?:`[^`]*`|[^[\]`])*)\]\(([^)\s]+)\)|\*\*(.+?)\*\*|\B\*(\w[\w ]*)\*\B|<(http\S+?)>/g;
const Item = /^(-|\d+\.) /;
const BlockStart = /^(```|#+ |\||>|- |1\. |$)/;

/** @param {string} source @param {Resolve} resolve @returns {Content[]} */
export function drawMarkdown(source, resolve) {
  const lines = source.replace(/<!--.*?-->/gs, '').split(/\r?\n/);
  const inline = (/** @type {string} */ line) => drawInline(line, resolve);

  /** Removes the first line, and those after it that fit. @param {(line: string) => boolean} fits */
  const take = fits => {
    const end = lines.findIndex((line, place) => place > 0 && !fits(line));
    return lines.splice(0, end < 0 ? lines.length : end);
  };

  const blocks = [];
  while (lines.length > 0) {
    const [first] = lines;
    const [, level, title] = first.match(/^(#{1,6}) (.*)/) ?? [];
    if (first.startsWith('```')) {
      blocks.push(h('pre', { tabindex: 0 }, take(line => !line.startsWith('```')).slice(1).join('\n')));
      lines.shift();
    } else if (first.startsWith('|')) {
      blocks.push(drawTable(take(line => line.startsWith('|')), inline));
    } else if (first.startsWith('>')) {
      const quoted = take(line => line.startsWith('>')).map(line => line.replace(/^> ?/, ''));
      blocks.push(h('blockquote', {}, drawMarkdown(quoted.join('\n'), resolve)));
    } else if (Item.test(first)) {
      const items = take(line => Item.test(line) || /^( |$)/.test(line)).join('\n').split(/^(?:-|\d+\.) /m).slice(1);
      const indent = first.startsWith('-') ? /^ {2}/gm : /^ {3}/gm;
      blocks.push(h(first.startsWith('-') ? 'ul' : 'ol', { start: parseInt(first) || null },
        items.map(item => h('li', {}, drawMarkdown(item.replace(indent, ''), resolve)))));
    } else if (level || !first.trim()) {
      blocks.push(level && h(`h${level.length}`, { id: anchorOf(title) }, inline(title)));
      lines.shift();
    } else {
      blocks.push(h('p', {}, inline(take(line => !BlockStart.test(line)).join(' '))));
    }
  }
  return blocks;
}

/** As GitHub makes it. @param {string} title */
export const anchorOf = title => title.toLowerCase().replace(/[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-');

/** @param {string[]} lines @param {(text: string) => Content} inline */
function drawTable([head, , ...rows], inline) {
  /** @param {string} line @param {string} tag */
  const drawRow = (line, tag) => h('tr', {}, line.split(/(?<!\\)\|/).slice(1, -1)
    .map(cell => h(cell.trim() ? tag : 'td', {}, inline(cell.replaceAll('\\|', '|')))));
  return h('div', { class: 'table', tabindex: 0 },
    h('table', {}, h('thead', {}, drawRow(head, 'th')), h('tbody', {}, rows.map(row => drawRow(row, 'td')))));
}

/** @param {string} line @param {Resolve} resolve @returns {Content[]} */
function drawInline(line, resolve) {
  const parts = [];
  let end = 0;
  for (const match of line.matchAll(Inline)) {
    const [whole, , code, isImage, label, target, strong, emphasis, address] = match;
    const href = target && resolve(target, Boolean(isImage));
    parts.push(line.slice(end, match.index),
      code || address ? h('code', {}, code ?? address)
        : strong ? h('strong', {}, drawInline(strong, resolve))
        : emphasis ? h('em', {}, emphasis)
        : isImage ? h('img', { src: href, alt: label })
        : h(href ? 'a' : 'span', { href }, drawInline(label, resolve)));
    end = match.index + whole.length;
  }
  return [...parts, line.slice(end)];
}
