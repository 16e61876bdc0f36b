// What the text of a search means. A word such as tenant:4 or "tenant: 4" is a tag, and is always exact. The rest is
// looked for as text, and so is all that stands in quotes.

/** The name of a tag has no slash, and a URL or "host.example:8080" is no tag. */
const Tags = /(?<!\S)(?![\w.-]*\.[\w-]+:\d+(?:[\s/]|$))([^\s:：/"]+)[:：] ?([^\s/"]\S*)/g;

/** @param {string} typed @returns {{ q: string, tags: string[] }} */
export function termsOf(typed) {
  const quoted = typed.match(/^\s*["“](.*?)["”]?\s*$/);
  if (quoted) return { q: quoted[1], tags: [] };
  const tags = [...typed.matchAll(Tags)].map(([, name, value]) => `${name}:${value}`);
  return { q: (tags.length > 0 ? typed.replace(Tags, '').replace(/ +/g, ' ') : typed).trim(), tags };
}

/** The text without one of its tags. @param {string} typed @param {string} tag */
export const withoutTag = (typed, tag) =>
  typed.replace(Tags, (whole, name, value) => `${name}:${value}` === tag ? '' : whole).trim();
