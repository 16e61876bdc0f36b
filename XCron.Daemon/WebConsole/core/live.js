// The stream of changes. An event only makes the page ask the API again, so a missed event does no harm. While the
// stream is refused or held back by a proxy, the page asks every second. If the node is gone, the page keeps its data.

import { may, person, Question, send } from './api.js';
import { now } from './language.js';
import { hasDraft, redraw, refresh } from './router.js';

/** @typedef {'cluster' | 'changed' | 'quiet' | number} News A number: the node is busy; the seconds to wait. */

/** Something comes every second; a stream that is silent for longer than this is dead. */
const LongestSilence = 5000;

/**
 * A browser has only six connections for each server, so one page reads the stream and tells the others.
 * @type {BroadcastChannel}
 */
let otherPages;
const OtherPagesWait = 15;
let toldAt = -Infinity;
const isTold = () => performance.now() - toldAt < 1500;

/** After this many milliseconds without an event, the page asks by itself. */
const PollAfter = 2000;
let pollAt = 0;

/** Milliseconds between two questions about the node itself, while the stream works. */
const CheckAfter = 3000;
let checkAt = 0;

/**
 * What the frame knows of the node. `heard`: when it last spoke. `cutOff`: why it does not know the state of its
 * cluster, as whoami says it, or empty. `isLockedOut`: it refuses the key.
 */
export const connection = { isGone: false, heard: 0, cutOff: '', isLockedOut: false };

/** What was learnt before a change of the node's state is asked again at once. @param {object} state */
function note(state) {
  const before = JSON.stringify(connection);
  if (JSON.stringify(Object.assign(connection, state)) === before) return;
  Question.expireAll();
  redraw();
  if (!connection.isGone) refresh('cluster');
}

/** Follows the node for as long as the page is open. */
export async function follow() {
  connection.heard = now();
  pollAt = performance.now() + PollAfter;
  otherPages = new BroadcastChannel(`news ${may.names}`); // Each prefix has its own events.
  otherPages.onmessage = ({ data }) => {
    if (document.hidden) return;
    toldAt = data ? performance.now() : -Infinity;
    if (data) hear(data);
  };
  addEventListener('visibilitychange', () => document.hidden || refresh('changed'));
  poll();
  for (;;) {
    await untilVisible();
    if (!isTold()) await readStream().catch(() => {}); // poll() finds out whether the node is gone
    await pause();
  }
}

/** @param {News | null} news Null if the node is gone. */
function hear(news) {
  note({ isGone: !news });
  if (!news) return;
  if (news === 'cluster') checkAt = 0;
  connection.heard = now();
  refresh(news);
}

async function poll() {
  for (;;) {
    await pause();
    const isSilent = !isTold() && performance.now() >= pollAt;
    if (document.hidden || !isSilent && performance.now() < checkAt) continue;
    checkAt = performance.now() + CheckAfter;
    const response = await send('/xcron/whoami', { signal: AbortSignal.timeout(LongestSilence) }).catch(() => null);
    const status = response?.status ?? Infinity;
    const { data } = await response?.json().catch(() => null) ?? {};
    if (data) note({ cutOff: data.cut_off ?? '', isLockedOut: false });
    if (status === 401 && person.name) await person.renew();
    else if (status === 401 && hasDraft()) note({ isLockedOut: true });
    else if (status === 401) location.reload(); // the key fits no more: back to the door
    if (!isSilent) continue;
    hear(status < 502 ? 'changed' : null); // 502 and above are from a proxy
    if (status < 502) otherPages.postMessage('changed');
  }
}

async function readStream() {
  const ending = new AbortController();
  const end = () => ending.abort();
  document.onvisibilitychange = () => {
    if (!isTold()) otherPages.postMessage(null); // so that another page takes over
    end();
  };
  let silence = setTimeout(end, LongestSilence);
  try {
    const response = await send('/xcron/events', { signal: ending.signal });
    if (!response.ok || !response.body) return;
    const [reader, decoder] = [response.body.getReader(), new TextDecoder()];
    const read = () => reader.read().then(({ value }) => decoder.decode(value));
    for (let events = 'event: open'; events && !isTold(); events = await read()) {
      const wait = Number(events.match(/^data: {"wait":(\d+)/m)?.[1]);
      const news = /^event: cluster/m.test(events) ? 'cluster'
        : wait || (/event: (?!stats|alive)/.test(events) ? 'changed' : 'quiet');
      otherPages.postMessage(news === wait ? OtherPagesWait : news);
      hear(news);
      pollAt = performance.now() + PollAfter;
      clearTimeout(silence);
      silence = setTimeout(end, LongestSilence);
    }
  } finally {
    clearTimeout(silence);
    end();
  }
}

const untilVisible = () => document.hidden && new Promise(resolve => { document.onvisibilitychange = resolve; });

/** Waits before a node is asked again. Pages that began together do not stay in step. */
export const pause = () => new Promise(resolve => setTimeout(resolve, 700 + Math.random() * 300));
