// The keys as a tree. It reads only the folders that are open, one page at a time.
import {call} from './api.js';
import {printable} from './bytes.js';
import {el, redraw} from './dom.js';
import {number} from './format.js';
import {moveInList} from './keyboard.js';
import {refreshNow} from './live.js';
import {linkTo} from './routes.js';
import {empty, errorNotice, loading} from './widgets.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/**
 * @typedef {object} Entry
 * @property {Bytes} key
 * @property {boolean} is_folder
 * @property {number} count
 * @property {boolean} has_more_keys
 * @property {number} mod_revision
 */
/** @typedef {{entries: Entry[], nextPage: string, error?: Error}} Folder */

export class Tree {
  /** @type {Bytes} */
  root = '';
  element = el('div.listing', {role: 'tree', 'aria-label': 'Keys', onkeydown: moveInList});
  /** @type {Set<Bytes>} */
  #open = new Set(['/']);
  /** @type {Map<Bytes, Folder>} */
  #folders = new Map();
  /** Of the folders that show more than one page. @type {Map<Bytes, number>} */
  #pageCounts = new Map();
  /** What each entry had when it was last drawn, by its link. @type {Map<string, string>} */
  #drawn = new Map();
  #selectedLink = '';
  /** @type {{key: Bytes, isFolder: boolean, isInView: boolean}} */
  #selected = {key: '', isFolder: true, isInView: true};

  /** @param {Bytes} prefix takes effect with the next refresh */
  setRoot(prefix) {
    this.root = prefix;
    this.#folders.clear();
  }

  /** Marks an entry and opens the folders above it. @param {Bytes} key @param {boolean} isFolder */
  async select(key, isFolder) {
    this.#selectedLink = linkTo('keys', isFolder ? {folder: key} : {key});
    const isClicked = this.#drawn.has(this.#selectedLink);
    this.#selected = {key, isFolder, isInView: isClicked};
    if (!isClicked) {
      for (const {index} of key.matchAll(/\//g)) this.#open.add(key.slice(0, index + 1));
    }
    if (this.#folders.has(this.root)) await this.#show(this.root, false).catch(refreshNow);
  }

  /** Reads the open folders again. */
  refresh() {
    return this.#show(this.root, true);
  }

  /** @param {Bytes} prefix @param {boolean} isFresh whether to read again what has been read */
  async #show(prefix, isFresh) {
    await this.#load(prefix, isFresh);
    this.#draw();
  }

  /** @param {Bytes} prefix @param {boolean} isFresh */
  async #load(prefix, isFresh) {
    if (isFresh || !this.#folders.has(prefix)) this.#folders.set(prefix, await this.#read(prefix));
    for (const entry of this.#entries(prefix)) {
      if (entry.is_folder && this.#open.has(entry.key)) await this.#load(entry.key, isFresh);
    }
  }

  /** @param {Bytes} prefix @returns {Entry[]} those that were read, and the way to the selected one */
  #entries(prefix) {
    const {entries = [], nextPage} = this.#folders.get(prefix) ?? {};
    const {key, isFolder} = this.#selected;
    const child = key.slice(0, key.indexOf('/', prefix.length) + 1 || undefined);
    const isAhead = nextPage && key.startsWith(prefix) && child > (entries.at(-1)?.key ?? '');
    return !isAhead ? entries : [...entries,
      {key: child, is_folder: isFolder || child !== key, count: -1, has_more_keys: false, mod_revision: 0}];
  }

  /** @param {Bytes} prefix @returns {Promise<Folder>} with the error if the user may not read it */
  async #read(prefix) {
    /** @type {Entry[]} */
    const entries = [];
    let page = '';
    try {
      for (let i = 0; i === 0 || (page && i < (this.#pageCounts.get(prefix) ?? 1)); i++) {
        const answer = await call('folder', {prefix: btoa(prefix), page});
        entries.push(...answer.entries.map((/** @type {Entry} */ entry) => ({...entry, key: atob(entry.key)})));
        page = answer.next_page;
      }
    } catch (caught) {
      const error = /** @type {import('./api.js').Failure} */ (caught);
      if (error.status !== 403) throw error;
      return {entries, nextPage: '', error};
    }
    return {entries, nextPage: page};
  }

  /** @param {Bytes} prefix @param {boolean} isOpen */
  #setOpen(prefix, isOpen) {
    if (isOpen) {
      this.#open.add(prefix);
      this.#draw();
      this.#show(prefix, true).catch(refreshNow);
    } else {
      this.#open.delete(prefix);
      this.#pageCounts.delete(prefix);
      this.#folders.delete(prefix);
      this.#draw();
    }
  }

  #draw() {
    const focused = this.element.contains(document.activeElement) && document.activeElement?.getAttribute('href');
    redraw(this.element, [this.#selectedLink, [...this.#open], [...this.#folders]], () => {
      const before = this.#drawn;
      this.#drawn = new Map();
      const rows = this.#rows(this.root, 0, before);
      return rows.length > 0 || !this.#folders.has(this.root) ? rows : empty('No keys here', '`stele put KEY VALUE` writes one.');
    });
    const entries = /** @type {HTMLElement[]} */ ([...this.element.querySelectorAll('a.entry')]);
    const link = focused || this.#selectedLink;
    const current = entries.find((entry) => entry.getAttribute('href') === link) ?? entries[0];
    for (const entry of entries) entry.tabIndex = entry === current ? 0 : -1;
    const selected = this.element.querySelector('[aria-selected=true]');
    if (selected && !this.#selected.isInView) {
      this.#selected.isInView = true;
      this.element.scrollTop += selected.getBoundingClientRect().top - this.element.getBoundingClientRect().top -
        this.element.clientHeight / 2;
    }
  }

  /** @param {Bytes} prefix @param {number} depth @param {Map<string, string>} before @returns {HTMLElement[]} */
  #rows(prefix, depth, before) {
    const folder = this.#folders.get(prefix);
    if (!folder) return depth > 0 ? [loading()] : [];
    const rows = this.#entries(prefix).flatMap((entry) => [
      this.#row(prefix, entry, depth, before),
      ...(entry.is_folder && this.#open.has(entry.key) ? this.#rows(entry.key, depth + 1, before) : [])]);
    if (folder.error) rows.push(errorNotice(folder.error));
    if (folder.nextPage) {
      const more = el('button.entry.quiet', {
        'data-focus': `more ${prefix}`,
        onclick: () => {
          this.#pageCounts.set(prefix, (this.#pageCounts.get(prefix) ?? 1) + 1);
          this.#show(prefix, true).catch(refreshNow);
        },
      }, 'Show more');
      more.style.marginLeft = `${14 * depth}px`;
      rows.push(more);
    }
    return rows;
  }

  /** @param {Bytes} folder @returns {?HTMLElement} */
  #folderRow(folder) {
    return this.element.querySelector(`[href="${linkTo('keys', {folder})}"]`);
  }

  /**
   * @param {Bytes} parent @param {Entry} entry @param {number} depth @param {Map<string, string>} before
   * @returns {HTMLElement}
   */
  #row(parent, {key, is_folder: isFolder, count, has_more_keys: hasMore, mod_revision: revision}, depth, before) {
    const href = linkTo('keys', isFolder ? {folder: key} : {key});
    const isOpen = isFolder && this.#open.has(key);
    const row = el('a.entry', {
      href, role: 'treeitem', title: printable(key), 'aria-level': depth + 1,
      'aria-selected': String(href === this.#selectedLink),
      'aria-expanded': isFolder && String(isOpen),
      // The first click on an open folder only selects it.
      onclick: () => isFolder && this.#setOpen(key, !isOpen || href !== this.#selectedLink),
      onkeydown: (/** @type {KeyboardEvent} */ event) => {
        if (event.key === 'ArrowRight' && isFolder) this.#setOpen(key, true);
        if (event.key !== 'ArrowLeft') return;
        if (isOpen) this.#setOpen(key, false);
        else this.#folderRow(parent)?.focus();
      },
    }, el('span.name.mono', printable(key.slice(parent.length)) || '(the folder’s own key)'),
    isFolder && count >= 0 && el('span.count', number(count) + (hasMore ? '+' : '')));
    row.style.setProperty('--depth', String(depth));
    const state = `${count} ${revision}`;
    row.classList.toggle('changed', before.has(href) && before.get(href) !== state);
    this.#drawn.set(href, state);
    return row;
  }
}
