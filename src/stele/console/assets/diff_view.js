// A unified diff, as the server made it.
import {visible} from './bytes.js';
import {el} from './dom.js';

const MASKED = ', secrets masked';

/** @param {string} line @param {string} other @returns {import('./dom.js').Child} with what differs marked */
function marked(line, other) {
  const shorter = Math.min(line.length, other.length);
  let start = 1;
  while (start < shorter && line[start] === other[start]) start++;
  let tail = 0;
  while (tail < shorter - start && line.at(-1 - tail) === other.at(-1 - tail)) tail++;
  let end = line.length - tail;
  // Whole words, which also keeps surrogate pairs, accents and joined letters together.
  const inWord = /[\p{L}\p{M}\p{N}\p{Cs}_.]|\p{Join_Control}/u;
  while (start > 1 && inWord.test(line[start - 1])) start--;
  while (end < line.length && inWord.test(line[end])) end++;
  return [line.slice(0, start), el('mark', line.slice(start, end)), line.slice(end)];
}

/** @param {string[]} lines @returns {Map<number, number>} the lines that replace each other, both ways */
function partners(lines) {
  /** @type {Map<number, number>} */
  const pairs = new Map();
  for (const {1: removed, 2: added, index} of lines.map((line) => line[0]).join('').matchAll(/(-+)(\+*)/g)) {
    if (removed.length !== added.length) continue;
    for (let i = index; i < index + removed.length; i++) pairs.set(i, i + removed.length).set(i + removed.length, i);
  }
  return pairs;
}

/** @param {{diff: string, is_cut: boolean}} change @returns {HTMLElement} */
export function diffView({diff, is_cut: isCut}) {
  const [before = '', after = '', ...lines] = visible(diff).split('\n').filter(Boolean);
  if (/^@@ -[01],\d+ \+[01],/.test(lines[0] ?? '')) lines.shift();
  const pairs = partners(lines);
  /** @type {Record<string, string | undefined>} */
  const kinds = {'+': 'added', '-': 'removed', ' ': 'same'};
  // The headings say what the lines cannot: that a value is empty, is in hex or masked, or has a lease.
  const labels = [before, after].map((heading) => heading.split('\t').at(-1) ?? '');
  const notes = labels.map((label) => label.replace(MASKED, '')).filter((note) => /, (empty|lease|\d+ bytes)/.test(note));
  if (labels.some((label) => label.includes(MASKED))) notes.push('secrets masked');
  return el('div.diff.mono',
    notes.length > 0 && el('div.note', notes.join('; ')),
    lines.map((line, i) => {
      const partner = pairs.get(i);
      const isMarked = partner !== undefined && line.slice(1) !== lines[partner].slice(1);
      return el(`div.${kinds[line[0]] ?? 'note'}`, isMarked ? marked(line, lines[partner]) : line.replace(/^\\ /, ''));
    }),
    lines.length + notes.length === 0 && el('div.note', 'The value is the same.'),
    isCut && el('div.note', 'The rest is left out. The command stele diff --decode prints all of it.'));
}
