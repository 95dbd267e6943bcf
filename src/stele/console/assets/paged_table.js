// A card with a table that may have thousands of rows, of which it draws one page.
import {el, redraw} from './dom.js';
import {number} from './format.js';
import {card, table} from './widgets.js';

/** @typedef {import('./dom.js').Child} Child */

/**
 * @template Item
 * @typedef {object} PagedTable
 * @property {HTMLElement} element
 * @property {(items: Item[], context: unknown) => void} show `context` is whatever else the rows
 *     depend on; when it changes, the table returns to its first page
 */

/**
 * @template Item
 * @param {object} options
 * @param {string} options.title
 * @param {string[]} options.headings as for `table`
 * @param {number} options.pageSize
 * @param {(item: Item) => Child[]} options.row
 * @param {() => Child} options.nothing is drawn if there are no items
 * @returns {PagedTable<Item>}
 */
export function pagedTable({title, headings, pageSize, row, nothing}) {
  /** @type {Item[]} */
  let items = [];
  let context = '';
  let page = 0;
  const body = el('div');
  const place = el('span.muted.place');
  /** @param {string} label @param {number} step */
  const turner = (label, step) => el('button',
    {'aria-label': `${label} page of ${title.toLowerCase()}`, onclick: () => draw(page + step)}, label);
  const previous = turner('Previous', -1);
  const next = turner('Next', 1);

  /** @param {number} wanted page, from 0 */
  function draw(wanted) {
    const last = Math.max(0, Math.ceil(items.length / pageSize) - 1);
    page = Math.max(0, Math.min(wanted, last));
    const first = page * pageSize;
    const shown = items.slice(first, first + pageSize);
    place.textContent = (last > 0 ? `${number(first + 1)}–${number(first + shown.length)} of ` : '') +
      number(items.length);
    // A disabled button would lose the focus.
    Object.assign(previous, {hidden: last === 0, ariaDisabled: String(page === 0)});
    Object.assign(next, {hidden: last === 0, ariaDisabled: String(page === last)});
    redraw(body, [shown, context], () => (shown.length > 0 ? table(headings, shown.map(row)) : nothing()));
  }

  return {
    element: card(title, body, [place, previous, next]),
    show(newItems, newContext) {
      const before = context;
      items = newItems;
      context = JSON.stringify(newContext);
      draw(context === before ? page : 0);
    },
  };
}
