// Cluster: a card for each node, and what can be done to the cluster itself.

import { may, Question } from '../core/api.js';
import { h } from '../core/elements.js';
import { duration, now, number, text, textOf, time } from '../core/language.js';
import { connection } from '../core/live.js';
import { confirmLoss, say } from '../core/notices.js';
import { attempt } from '../parts/actions.js';
import { drawCode } from '../parts/curl.js';
import { drawProblems, findingsOf, problemOf } from '../parts/findings.js';

const Gigabyte = 1e9;
const Unknown = '–';
const OnCards = ['node_down', 'node_drained'];

/** @returns {import('../core/router.js').Page} */
export function open() {
  const words = text.cluster;
  const cluster = new Question('cluster');
  const status = new Question('status', 800);
  return {
    title: () => words.title,
    refresh: () => Promise.all([cluster.refresh(), status.refresh()]),
    isPolled: true,
    draw() {
      if (!cluster.data) return h('p', { class: 'error' }, cluster.error);
      const { members, leader, self, can_lose: canLose } = cluster.data;
      const findings = findingsOf(status.data)
        .filter(({ kind, name }) => !OnCards.includes(kind) && members.some(member => member.host === name));
      const full = findings.filter(({ kind }) => kind === 'disk_nearly_full').map(({ name }) => name);
      const known = members.filter(member => member.up).map(member => member.host);
      const mayChange = may.admin && !connection.cutOff && !connection.isGone;
      const shards = members.reduce((sum, member) => sum + member.shards, 0);
      return [
        h('header', { class: 'title' }, h('div', {},
          h('h1', {}, words.title),
          h('p', { class: 'quiet' }, connection.cutOff === 'removed' ? words.isRemoved
            : leader ? words.summary(members.length, leader) : text.noLeader,
            leader && members.length > 1 && canLose !== undefined
              && [' · ', h('span', { class: canLose === 0 && 'error' }, words.canLose(canLose))]))),
        h('ul', { class: 'cards' }, members.map(member =>
          h('li', { key: member.id, class: member.up ? 'card' : 'card silent' },
            drawMember(member, member.id === self, member.shards / Math.max(1, shards), full.includes(member.host)),
            mayChange && members.length > 1 && drawActions(member)))),
        drawProblems(findings.map(finding => problemOf(status.data, finding))),
        status.error && h('p', { class: 'error' }, status.error),
        mayChange && h('section', { key: 'adding', class: 'adding' },
          drawCode(words.add, `./xcron_server --peer.join ${known.join(',')}`),
          h('p', { class: 'quiet' }, words.admit, h('code', {}, 'xcron node add HOST:PORT'))),
      ];
    },
  };
}

/**
 * Every card has the same lines, so that nothing moves when a node dies.
 * @param {Member} member
 * @param {boolean} isSelf This page comes from it.
 * @param {number} share Of the work.
 * @param {boolean} isNearlyFull Its disk.
 */
function drawMember(member, isSelf, share, isNearlyFull) {
  const words = text.cluster;
  const role = member.up ? member.role : 'silent';
  const { machine } = member;
  const newest = member.backups?.newest;
  const meters = member.up && machine ? [
    drawMeter(words.cpu, machine.cpu, `${Math.round(machine.cpu * 100)} %`),
    drawSpace(words.memory, machine.memory_available, machine.memory_total),
    drawSpace(words.disk, machine.disk_free, machine.disk_total, isNearlyFull),
  ] : [words.cpu, words.memory, words.disk].map(name => drawMeter(name, 0, Unknown));
  const facts = [
    [words.share, `${Math.round(100 * share)} %`],
    [words.lag, number(member.lag ?? 0)],
    [words.clock, duration(Math.abs(member.clock_offset ?? 0))],
    [words.version, member.version],
    [words.backup, newest ? duration(Math.max(1, Math.round(now() - Number(newest)))) : Unknown],
  ];
  return [
    h('header', {}, h('h2', {}, member.host), h('span', {},
      member.drained && [h('strong', { class: 'drained' }, words.isDrained), ' · '],
      h('span', { class: `role ${role}` }, textOf(words.role, role)))),
    h('p', { class: 'quiet' }, member.up ? words.upSince : words.silentSince, time(member.since), isSelf && words.self),
    meters,
    h('dl', {}, facts.map(([name, fact]) =>
      h('div', {}, h('dt', {}, name), h('dd', {}, member.up ? fact : Unknown)))),
  ];
}

/** @param {string} name @param {number} free Bytes. @param {number} all @param {boolean} [isShort] */
function drawSpace(name, free, all, isShort = false) {
  const words = isShort ? text.cluster.nearlyFull : text.cluster.free;
  return drawMeter(name, 1 - free / all, words(`${number(Math.round(free / Gigabyte))} GB`), isShort);
}

/** @param {string} name @param {number} share Used, 0 to 1. @param {string} value @param {boolean} [isShort] */
function drawMeter(name, share, value, isShort = false) {
  const bar = { height: 4, rx: 2 };
  return h('div', { class: 'meter' },
    h('span', {}, name),
    h('span', { class: isShort ? 'error' : 'quiet' }, value),
    h('svg', { height: 4, 'aria-hidden': 'true' },
      h('rect', { ...bar, class: 'track', width: '100%' }),
      h('rect', { ...bar, class: isShort ? 'failed' : 'used', width: `${Math.round(share * 100)}%` })));
}

/** @param {Member} member */
function drawActions(member) {
  const words = text.cluster;

  /** @param {string} call @param {string} done @param {object} [fields] @param {() => void} [undo] */
  const change = async (call, done, fields, undo) => {
    const answer = await attempt(call, { host: member.host, ...fields });
    if (answer) say(done, { undo });
    for (const warning of answer?.warnings ?? []) say(warning, { kind: 'warning' });
  };

  /** @param {boolean} drained @returns {Promise<void>} */
  const drain = drained =>
    change('drainPeer', (drained ? words.drained : words.resumed)(member.host), { drained }, () => drain(!drained));
  const removeMember = async () => {
    const question = { title: words.removeTitle(member.host), loss: words.removeLoss, action: words.remove };
    if (await confirmLoss(question)) await change('removePeer', words.removed(member.host));
  };

  return h('div', { class: 'buttons' },
    h('button', {
      disabled: !member.up || !member.voter || member.role === 'leader',
      onclick: () => change('transferLeader', words.leads(member.host)),
    }, words.makeLeader),
    h('button', { onclick: () => drain(!member.drained) }, member.drained ? text.action.resume : words.drain),
    h('button', { onclick: removeMember }, words.remove));
}
