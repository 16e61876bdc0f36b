// The console keeps a callback's body and expect as text. They may hold an amount of money, and JavaScript would turn
// 19.90 into 19.9, round long numbers and reorder keys.

const Exact = ['body', 'expect'];

/** @param {any} request Only runTask has a body outside of `callback`. @param {number} [indent] */
export function toJson(request, indent) {
  const exact = request.callback ?? request;
  const gaps = { ...exact, ...Object.fromEntries(Exact.filter(name => exact[name]).map(name => [name, 0])) };
  return JSON.stringify(request.callback ? { ...request, callback: gaps } : gaps, null, indent)
    .replace(/("(body|expect)": ?)0/g, (_, start, name) => start + exact[name]);
}

/** @param {string} json A response of the API. @returns {any} */
export function fromJson(json) {
  const response = JSON.parse(json);
  const { data } = response;
  if (data?.callback) {
    keepExact(data, memberOf(json, 'data'));
  } else if (data?.tasks?.[0]?.callback) {
    listOf(json, 'tasks').forEach((task, place) => keepExact(data.tasks[place], task));
  } else if (data?.changes?.[0]) {
    listOf(json, 'changes').forEach((change, place) => keepExactValues(data.changes[place], change));
  }
  return response;
}

/** @param {any} task @param {string} json The same task. */
function keepExact({ callback }, json) {
  const written = memberOf(json, 'callback');
  for (const name of Exact) callback[name] &&= memberOf(written, name);
}

/** @param {any} change Of the journal. @param {string} json The same change. */
function keepExactValues(change, json) {
  for (const side of ['before', 'after']) {
    for (const [name, value] of Object.entries(change[side] ?? {})) {
      if (value instanceof Object) change[side][name] = memberOf(memberOf(json, side), name);
    }
  }
}

/** @param {string} json A response. @param {string} name A list in its data. */
const listOf = (json, name) => partsOf(memberOf(memberOf(json, 'data'), name));

/** @param {string} json An object as the API writes it: without spaces. @param {string} name */
const memberOf = (json, name) =>
  partsOf(json).find(part => part.startsWith(`"${name}":`))?.slice(name.length + 3) ?? '';

/** The members of an object or the elements of an array, as they are written. @param {string} json */
function partsOf(json) {
  const parts = [];
  let [depth, start] = [0, 1];
  for (const { 0: token, index } of json.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],]/g)) {
    if (depth === 1 && ',}]'.includes(token)) {
      parts.push(json.slice(start, index));
      start = index + 1;
    }
    if ('{['.includes(token)) depth++;
    if ('}]'.includes(token)) depth--;
  }
  return parts;
}
