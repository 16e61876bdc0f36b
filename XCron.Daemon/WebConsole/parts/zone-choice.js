// Names the time zone of the open page, and lets the reader choose the zone of the lists.

import { h } from '../core/elements.js';
import { askFirst } from '../core/notices.js';
import { reloadAfter } from '../core/router.js';
import { browserZone, chooseZone, isZoneOfTask, readerZone, zone } from '../core/zones.js';
import { words } from '../texts/frame.js';

export const drawZone = () => h('div', { class: 'page-zone' },
  h('button', { class: 'plain', onclick: askForZone },
    isZoneOfTask() ? words.zoneOfTask(zone()) : words.zoneOfReader(zone())));

async function askForZone() {
  const names = new Set([browserZone(), readerZone(), 'UTC', ...Intl.supportedValuesOf('timeZone')]);
  let chosen = readerZone();
  const choose = (/** @type {{ target: HTMLSelectElement }} */ { target }) => { chosen = target.value; };
  const { choice } = await askFirst({
    title: words.yourZone,
    loss: words.zoneRule,
    fields: h('label', { class: 'field' }, words.zoneLabel,
      h('select', { value: chosen, onchange: choose, autofocus: true }, [...names].map(name =>
        h('option', { value: name }, name === browserZone() ? words.zoneOfBrowser(name) : name)))),
    action: words.useZone,
    isSafe: true,
  });
  if (choice === 'yes') await reloadAfter(() => chooseZone(chosen));
}
