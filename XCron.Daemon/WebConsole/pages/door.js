// The door: asks for an API key where the cluster wants one. The key stays in this tab, or if asked on this device.

import { ApiError, key, NodeGone, signIn } from '../core/api.js';
import { h } from '../core/elements.js';
import { redraw } from '../core/router.js';
import { words } from '../texts/door.js';

/** The code with which a cluster without keys refuses an address or a host name. No key helps then. */
const NotAllowed = 1061;

/** @returns {import('../core/router.js').Page} */
export function open() {
  let problem = '';
  let refusal = '';

  const enter = async (/** @type {SubmitEvent} */ event) => {
    event.preventDefault();
    const form = new FormData(/** @type {HTMLFormElement} */ (event.target));
    const entered = String(form.get('key')).trim();
    key.set(entered);
    try {
      await signIn();
      if (form.has('remember')) key.remember();
      location.reload();
    } catch (failure) {
      key.forget(entered);
      problem = failure instanceof NodeGone ? words.noAnswer : words.wrong;
      redraw();
    }
  };

  return {
    title: () => words.title,
    refresh: () => signIn().catch(failure => {
      if (failure instanceof ApiError && failure.code === NotAllowed) refusal = failure.message;
    }),
    draw: () => refusal ? h('p', { class: 'door error', role: 'alert' }, refusal) : h('form',
      { class: 'door', onsubmit: enter },
      h('h1', {}, words.title),
      h('p', {}, words.why),
      h('label', {}, words.key, h('input', { name: 'key', type: 'password', required: true, autocomplete: 'off' })),
      h('label', { class: 'remember' }, h('input', { name: 'remember', type: 'checkbox' }), words.remember),
      problem && h('p', { class: 'error', role: 'alert' }, problem),
      h('button', { class: 'primary' }, words.open)),
  };
}
