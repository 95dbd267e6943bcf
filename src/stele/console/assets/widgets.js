// The parts that several pages use.
import {fromText, printable, visible} from './bytes.js';
import {el, pagePart, rememberFocus} from './dom.js';
import {capitalized, time} from './format.js';
import {linkTo} from './routes.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {'good' | 'warn' | 'bad' | 'accent' | 'plain'} Tone */

/** @type {Record<Tone, string[]>} */
const STATES = {
  good: ['healthy', 'create', 'running', 'ready', 'up', 'done', 'finished', 'holds', 'https', 'in-use',
    'succeeded'],
  warn: ['degraded', 'no leader', 'not started', 'paused', 'rolled-back', 'draining', 'backoff', 'reverting',
    'reverted', 'kept', 'drained'],
  bad: ['unavailable', 'down', 'delete', 'lost', 'unhealthy', 'malformed', 'failed', 'halted', 'expired',
    'host-down', 'failing'],
  accent: ['leader', 'leads', 'update', 'updating', 'starting', 'soaking', 'downloading',
    'installing', 'rebooting', 'ordering'],
  plain: [],
};

/** @param {string} state of a member, a change, a job and so on @returns {Tone} */
export const toneOf = (state) =>
  /** @type {Tone[]} */ (Object.keys(STATES)).find((tone) => STATES[tone].includes(state)) ?? 'plain';

/** @param {string} state @returns {HTMLElement} */
export const pill = (state) => el(`span.pill.${toneOf(state)}`, state);

/** @param {string} text @returns {HTMLElement} */
export const mono = (text) => el('span.mono', visible(text));

/** @param {?string} text in RFC 3339 @param {string} otherwise @returns {Child} */
export const moment = (text, otherwise) => (text ? el('span.nowrap', time(Date.parse(text))) : otherwise);

/** @param {string} text with commands in backticks @returns {Child} */
export const prose = (text) =>
  visible(text).split('`').map((part, i) => (i % 2 === 1 ? el('code', part) : part));

/** @param {import('./bytes.js').Bytes} key @returns {HTMLElement} */
export const keyLink = (key) => el('a.mono', {href: linkTo('keys', {key})}, printable(key));

/** @param {Tone} tone @param {string} text @returns {HTMLElement} */
export const notice = (tone, text) =>
  el(`p.notice.${tone}`, {role: tone === 'bad' && 'alert'}, prose(capitalized(text)));

/** @param {import('./api.js').Failure} error @returns {HTMLElement} */
export function errorNotice(error) {
  const text = error.message.replace(/^etcdserver: (?=permission denied)/, '')
    .replace(/^context deadline exceeded: /, '')
    .replace(/stele role grant-permission .*/g, '`$&`').replace(/(?<=\w)\n/g, '. ').replace(/\s*\n\s*/g, ' ');
  const element = notice(error.status === 501 ? 'plain' : 'bad', text);
  if (error.status === 503) element.append('. ', el('a', {href: linkTo('overview')}, 'See the members'));
  return element;
}

/** @returns {HTMLElement} appears only if it stays for a moment */
export const loading = () => el('p.loading.muted', {role: 'status'}, 'Loading…');

/** @param {string} title @param {string} advice @returns {HTMLElement} */
export const empty = (title, advice) => el('div.empty', el('h2', title), el('p', prose(advice)));

/** @param {string} title @param {Child} body @param {Child} [controls] @returns {HTMLElement} */
export const card = (title, body, controls) =>
  el('section.card', el('div.head.row', el('h2.grow', visible(title)), controls), body);

/** @param {string} title @param {string} about @param {Child} [controls] @returns {HTMLElement} */
export const pageHead = (title, about, controls) =>
  el('div.row', el('div.grow', el('h1', title), el('p.muted', prose(about))), controls);

/**
 * @param {string[]} headings a leading "#" aligns the column to the right
 * @param {Child[][]} rows
 * @returns {HTMLElement}
 */
export function table(headings, rows) {
  /** @param {string} tag @param {number} column @param {Child} content */
  const cell = (tag, column, content) =>
    el(headings[column].startsWith('#') ? `${tag}.number` : tag, {'data-label': headings[column]},
      typeof content === 'string' ? visible(content) : content);
  return el('div.scroll', el('table',
    el('thead', el('tr', headings.map((heading, i) => cell('th', i, heading.replace('#', ''))))),
    el('tbody', rows.map((row) => el('tr', row.map((content, i) => cell('td', i, content)))))));
}

/** @param {number} part @param {number} whole @param {string} label @returns {Child} */
export function meter(part, whole, label) {
  const bar = el('span');
  bar.style.width = `${whole > 0 ? Math.min(100, 100 * part / whole) : 0}%`;
  return [el('span.meter', bar), label];
}

/**
 * A field whose text goes into the page's link when the user presses Enter.
 * @param {string} page @param {string} name @param {string} value @param {string} placeholder
 * @returns {HTMLInputElement}
 */
export const paramField = (page, name, value, placeholder) => el('input', {
  type: 'search', value, placeholder, 'aria-label': placeholder, size: 28,
  /** @param {Event} event */
  onchange(event) {
    const field = /** @type {HTMLInputElement} */ (event.target);
    location.hash = linkTo(page, {[name]: fromText(field.value)});
  },
});

/** Opens a modal dialog. @param {string} title @param {...Child} body @returns {HTMLDialogElement} */
export function openDialog(title, ...body) {
  const restoreFocus = rememberFocus(pagePart('main'));
  /** @type {HTMLDialogElement} */
  const dialog = el('dialog', {'aria-label': title, onclose() { dialog.remove(); restoreFocus(); }},
    el('div.stack', el('h1', title), body));
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

let toastTimer = 0;

/** @param {string} text shown for a few seconds */
export function toast(text) {
  const element = pagePart('#toast');
  element.textContent = text;
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => { element.textContent = ''; }, 5000);
}
