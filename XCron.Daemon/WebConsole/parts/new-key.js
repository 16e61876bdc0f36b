// Asks for another API key without leaving the page, so that a draft survives the removal of a key.

import { key, signIn } from '../core/api.js';
import { h } from '../core/elements.js';
import { confirmLoss } from '../core/notices.js';
import { words as frameWords } from '../texts/frame.js';
import { words } from '../texts/refusals.js';

/** @throws {Error} The node refuses this key too. */
export async function askForKey() {
  let typed = '';
  const oninput = (/** @type {any} */ event) => { typed = event.target.value.trim(); };
  const isEntered = await confirmLoss(() => ({
    title: words.keyTitle,
    loss: words.keyLoss,
    fields: h('label', { class: 'field' }, words.key, h('input', { type: 'password', autofocus: true, oninput })),
    action: frameWords.signIn,
    isSafe: true,
    isBlocked: !/^[!-~]+$/.test(typed),
  }));
  if (!isEntered) return;
  key.set(typed);
  await signIn();
}
