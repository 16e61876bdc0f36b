// The API writes its refusals and warnings for programs. This rewrites those that name a call or a field, with the
// words and the buttons of the console. It is loaded with the first of them.

import { fields, mistakes } from '../texts/fields.js';
import { words } from '../texts/refusals.js';
import { textOf } from './language.js';

/** A call, a setting, a header, or a field as JSON or the command line has it. */
const ForPrograms = new RegExp(String.raw`\b(create|update|run|retry|dismiss|cancel|change|set|list|query)`
  + String.raw`(Tasks?|Runs?|Failed|Queue|Calendar)\b|repeat the call|request_timeout|consistency=|/readyz`
  + String.raw`|"(extra|skip|followers|all_pauses)": |unless_settled`);

/** Fields that are no ordinary words. Within the name of a task, they stand beside other signs. */
const Fields = /( ?)(?<![\w/.:"«-])((?:retry|callback)\.[a-z_]+|[a-z]+(?:_[a-z]+)+)(?![\w/:»-]|\.\w)( ?)/g;

/** @param {string} path @returns {string | undefined} */
const labelOf = path => textOf(words.options, path)
  ?? fields[path === 'retry.for' ? 'retry_for' : path.replace(/^\w+\./, '')]?.label;

/** @param {string} message */
function withLabels(message) {
  /** @type {(whole: string, before: string, path: string, after: string) => string} */
  const replace = (whole, before, path, after) => {
    const label = labelOf(path);
    return label ? mistakes.label(before, label, after) : whole.replace(/[«»]/g, '');
  };
  return message.replace(Fields, replace).replace(/( ?)«(.*?)»( ?)/g, replace);
}

/** @param {string} message @param {string} [reason] */
const forPeople = (message, reason = '') => ForPrograms.test(message) && textOf(words.reasons, reason) || message;

/** Changes the texts of a response in place. @param {any} envelope */
export function reword(envelope) {
  const { message, form_message = message, reason, data } = envelope;
  if (message) {
    // A form replaces the marked paths itself, because it knows its controls.
    envelope.form_message = reason === 'unauthenticated' ? words.noKey : forPeople(form_message, reason);
    envelope.message = withLabels(envelope.form_message);
  }
  if (data?.warnings) data.warnings = data.warnings.map(withLabels);
  if (data?.preview) data.preview.effects = data.preview.effects.map(withLabels);
  for (const error of data?.errors ?? []) {
    if (error.message) error.message = withLabels(forPeople(error.message, error.reason));
  }
}
