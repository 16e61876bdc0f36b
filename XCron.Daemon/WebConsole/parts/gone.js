// The page of a task that does not exist: what the journal and the history know of it, and what they do not keep.

import { h, loadStyles } from '../core/elements.js';
import { dateAndClock, number, text, textOf, time } from '../core/language.js';
import { words as changeWords } from '../texts/changes.js';
import { words } from '../texts/gone.js';
import { drawChange, drawNote, drawSubject, whoOf } from './changes.js';
import { FateQuestion } from './fate.js';
import { PastRuns } from './history.js';
import { linkTo, uniqueNameOf } from './runs.js';

const Once = 2;

/** @typedef {import('./fate.js').Fate} Fate */

await loadStyles(new URL('gone.css', import.meta.url));

export class GoneTask {
  #key;
  #past = new PastRuns();
  #question = new FateQuestion();

  /** @param {import('./fate.js').Key} key */
  constructor(key) {
    this.#key = key;
  }

  /** @returns {Fate | null} */
  get #fate() {
    return this.#question.data;
  }

  get name() {
    const { row, change } = this.#fate ?? {};
    return this.#key.name ?? change?.name ?? uniqueNameOf(row ?? this.#key);
  }

  get zone() {
    return zoneIn(definitionOf(this.#fate));
  }

  async refresh() {
    const newest = () => JSON.stringify(this.#past.data?.runs[0]);
    const before = newest();
    await this.#past.refresh(this.#key);
    const how = newest() === before ? 'refresh' : 'ask';
    await this.#question[how]({ key: this.#key, rows: this.#past.data?.runs ?? [] });
  }

  draw() {
    const fate = this.#fate;
    const { error, isAnswered } = this.#question;
    if (!isAnswered) return [];
    const isKnown = Boolean(fate?.row || fate?.change);
    return [
      h('header', { class: 'title' }, h('div', {},
        h('h1', {}, this.name),
        h('p', { class: 'quiet' }, fate?.renamed || !isKnown ? words.missing : words.gone))),
      h('div', { id: 'gone', class: 'beside' },
        h('div', {},
          error && h('p', { class: 'error' }, error),
          fate && h('section', { id: 'fate', class: 'job' }, drawVerdict(fate, this.name), this.#drawGap()),
          this.#past.drawFound(),
          fate && drawJournal(fate, this.#key)),
        h('aside', {}, fate && drawDefinition(fate), drawWhatIsKept())),
    ];
  }

  /** Why the history may lack the task. A list of rows says that itself. */
  #drawGap() {
    const { complete, complete_since: since, warnings } = this.#past.data ?? {};
    return this.#past.isEmpty && complete === false && h('p', { class: 'warning' },
      warnings?.[0] ?? (since ? [words.completeSince, time(since, dateAndClock)] : words.incomplete));
  }
}

/** The fields that a periodic task had when it was deleted. @param {Fate | null} fate @returns {Record<string, any>} */
const definitionOf = fate => fate?.change?.action === 'delete' && fate.change.before || {};

/** The journal does not say which zone the chain of a follower had. @param {Record<string, any>} definition */
const zoneIn = ({ format = '', timezone }) => /^\s*@after/i.test(format) ? undefined : timezone;

/** @param {Fate} fate @param {string} name */
function drawVerdict({ row, change, deletion, suspects = [], renamed }, name) {
  if (renamed) return h('h2', {}, words.renamed, linkTo(renamed));
  if (deletion) return [drawDeletion(deletion), row?.status === 'deleted' && drawWork(row)];
  if (!row && !change) {
    return [
      h('h2', {}, words.unknown),
      h('p', {}, words.whyUnknown),
      h('p', {}, h('a', { class: 'link', href: `/tasks?${new URLSearchParams({ q: name })}` }, words.search)),
    ];
  }
  if (row?.type !== Once) return [h('h2', {}, words.noDelete), h('p', {}, words.whyNoDelete)];
  return [
    h('h2', {}, words.finished),
    h('p', {}, words.whyFinished),
    suspects.length > 0 && [
      h('p', {}, words.suspects),
      h('ol', { class: 'runs' }, suspects.map(one => drawChange(one, dateAndClock, drawSubject(one)))),
    ],
    h('p', { class: 'quiet' }, words.audit),
  ];
}

/** Whether the service had got the order. @param {PastRun} row */
const drawWork = ({ work }) => work && h('p', {}, textOf(text.work, work));

/** @param {import('./fate.js').Deletion} deletion */
const drawDeletion = ({ time: unix, by, user, note, count = 1 }) => [
  h('h2', {}, by || user ? words.deletedBy(whoOf(by, user)) : words.deleted),
  h('p', {}, time(unix, dateAndClock), count > 1 && [' · ', changeWords.among(number(count))], drawNote(note)),
];

/** @param {Fate} fate @param {import('./fate.js').Key} key */
const drawJournal = ({ changes, hasMoreChanges }, key) => changes.length > 0 && h('section', { key: 'journal' },
  h('h2', {}, words.journal),
  h('ol', { id: 'journal', class: 'runs' }, changes.map(change => drawChange(change, dateAndClock))),
  hasMoreChanges && h('a', { class: 'link more', href: `/changes?${new URLSearchParams(key)}` }, changeWords.more));

/** @param {Fate} fate */
function drawDefinition(fate) {
  const definition = definitionOf(fate);
  const { format, 'callback.url': url = fate.row?.url } = definition;
  const facts = [
    [words.target, url],
    [words.schedule, format && [h('code', {}, format), ' ', zoneIn(definition)]],
    ['ID', fate.change?.task_id ?? fate.row?.task_id],
  ].filter(([, fact]) => fact);
  return facts.length > 0 && !fate.renamed && h('section', {},
    h('h2', {}, words.definition),
    h('dl', {}, facts.map(([name, fact]) => h('div', {}, h('dt', {}, name), h('dd', {}, fact)))));
}

const drawWhatIsKept = () => h('section', { class: 'kept' },
  h('h2', {}, words.keptTitle),
  words.kept.map(line => h('p', { class: 'quiet' }, line)),
  h('p', {}, h('a', { class: 'link', href: words.manualPath }, words.manual)));
