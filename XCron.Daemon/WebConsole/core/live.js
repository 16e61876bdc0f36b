// One stream of changes for the whole page. An event only makes the page ask the API again, so a missed event does no
// harm. If the stream is refused, the page asks every second. If the node is gone, the page keeps its data.

import { NodeGone, send } from './api.js';
import { now } from './time.js';

const RetryAfter = 1000;

/** Something comes every second; a stream that is silent for longer than this is dead. */
const LongestSilence = 5000;

/** @type {{ state: 'connecting' | 'live' | 'polling' | 'gone', heard: number }} `heard`: when the node last spoke. */
export const connection = { state: 'connecting', heard: 0 };

/**
 * Follows the node for as long as the page is open.
 * @param {() => void} tell Told that something is new.
 * @param {() => void} stateChanged Told when `connection` is another one.
 */
export async function follow(tell, stateChanged) {
  /** @param {typeof connection.state} state */
  const become = state => {
    if (state !== 'gone') connection.heard = now();
    if (state === connection.state) return;
    connection.state = state;
    stateChanged();
  };

  for (;;) {
    await untilVisible();
    try {
      await readStream(() => {
        become('live');
        tell();
      });
    } catch (failure) {
      become(failure instanceof NodeGone ? 'gone' : 'polling');
      if (connection.state === 'polling') tell();
    }
    await pause();
  }
}

/**
 * Returns when the stream ends, for whatever reason.
 * @param {() => void} tell Told when the stream is open, and of every event.
 * @throws {NodeGone} There is no answer. @throws {Error} The stream is refused.
 */
async function readStream(tell) {
  const ending = new AbortController();
  const end = () => ending.abort();
  const endIfHidden = () => document.hidden && end();
  document.addEventListener('visibilitychange', endIfHidden);
  let silence = setTimeout(end, LongestSilence);
  try {
    const response = await send('/xcron/events', { signal: ending.signal });
    if (response.status === 401) location.reload(); // the key fits no more: back to the door
    if (response.status >= 502) throw new NodeGone(); // from a proxy
    if (!response.ok || !response.body) throw new Error(`HTTP ${response.status}`);
    tell();
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (;;) {
      const { done, value } = await reader.read().catch(() => ({ done: true, value: '' }));
      if (done) return;
      clearTimeout(silence);
      silence = setTimeout(end, LongestSilence);
      if (value?.includes('event:')) tell();
    }
  } finally {
    clearTimeout(silence);
    document.removeEventListener('visibilitychange', endIfHidden);
  }
}

/** A page that nobody sees holds no connection: a browser has only six for each server. */
function untilVisible() {
  return new Promise(resolve => {
    const look = () => {
      if (document.hidden) return;
      document.removeEventListener('visibilitychange', look);
      resolve(undefined);
    };
    document.addEventListener('visibilitychange', look);
    look();
  });
}

/** Waits before a node is asked again. */
export const pause = () => new Promise(resolve => setTimeout(resolve, RetryAfter));
