// The keys that contain a text. The key that it names exactly comes first, at once. Each page
// reads a bounded number of keys, and only the user asks for another.
import {call} from './api.js';
import {printable} from './bytes.js';
import {el, redraw} from './dom.js';
import {counted, number} from './format.js';
import {moveInList} from './keyboard.js';
import {refreshNow} from './live.js';
import {linkTo} from './routes.js';
import {pill} from './widgets.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */

export class Search {
  #list = el('div', {onkeydown: moveInList});
  #foot = el('div.padded.muted', 'Searching…');
  element = el('div', this.#list, this.#foot);
  #request;
  /** @type {string[]} */
  #exact = [];
  /**
   * The answers so far, each with the page token that it was read with.
   * @type {{page: string, keys: string[], scanned: number, next_page: string}[]}
   */
  #pages = [{page: '', keys: [], scanned: 0, next_page: ''}];

  /** @param {Bytes} prefix @param {Bytes} text @param {boolean} inValues */
  constructor(prefix, text, inValues) {
    this.#request = {prefix: btoa(prefix), text: btoa(text), in_values: inValues};
  }

  get #lastPage() {
    return this.#pages[this.#pages.length - 1];
  }

  /** Reads the last page again. The earlier ones stay, so that a refresh has the cost of one page. */
  async refresh() {
    const last = this.#lastPage;
    try {
      this.#exact = (await call('lookup', this.#request)).keys;
      this.#drawList();
      Object.assign(last, await call('search', {...this.#request, page: last.page}));
    } catch (error) {
      redraw(this.#foot, 'failed', () => 'The search has failed.');
      throw error;
    }
    if (last === this.#lastPage) this.#draw();
  }

  #searchFurther() {
    if (this.#lastPage.next_page === '') return;
    this.#pages.push({page: this.#lastPage.next_page, keys: [], scanned: 0, next_page: ''});
    refreshNow();
  }

  #drawList() {
    const keys = [...new Set([...this.#exact, ...this.#pages.flatMap((page) => page.keys)])];
    redraw(this.#list, [keys, this.#exact], () => keys.map((encoded) => {
      const key = atob(encoded);
      return el('a.entry', {href: linkTo('keys', {key}), title: printable(key)}, el('span.name.mono', printable(key)),
        this.#exact.includes(encoded) && pill('exact'));
    }));
  }

  #draw() {
    this.#drawList();
    const count = this.#pages.reduce((sum, page) => sum + page.keys.length, 0);
    const scanned = this.#pages.reduce((sum, page) => sum + page.scanned, 0);
    const hasMore = this.#lastPage.next_page !== '';
    redraw(this.#foot, [count, scanned, hasMore], () => [
      el('p', `${this.#exact.length > 0 && count === 0 ? 'No others' : number(count)} found in ${hasMore ? 'the first ' : ''}${counted(scanned, 'key')}`),
      hasMore && el('button', {onclick: () => this.#searchFurther()}, 'Search further')]);
  }
}
