// The changes of a key or in a folder, newest first, with their diffs.
import {call} from './api.js';
import {printableLines} from './bytes.js';
import {diffView} from './diff_view.js';
import {el, redraw} from './dom.js';
import {time} from './format.js';
import {previewRevert, previewUndo} from './preview.js';
import {linkTo} from './routes.js';
import {card, empty, keyLink, pill, toast, toneOf} from './widgets.js';

/**
 * @typedef {object} History
 * @property {any[]} changes
 * @property {string} next_page
 * @property {number} compact_revision
 * @property {boolean} is_partial
 * @property {boolean} [has_archive]
 * @property {string} [archive_note]
 */

/** @type {Record<string, string>} */
const CAUSES = {lease_revoked: 'its lease was revoked', lease_expired: 'its lease expired'};

export class Timeline {
  element = el('div');
  /** Called when a diff has a mask. */
  onMasked = () => {};
  #key;
  #isPrefix;
  /** The answers so far, joined. @type {History} */
  #history = {changes: [], next_page: '', compact_revision: 0, is_partial: false};
  /** Once the user reads older pages, new changes are only put in front. */
  #isExtended = false;
  /** Reading the backup archive is slow, so it waits for the user to ask. */
  #usesArchive = false;

  /** @param {import('./bytes.js').Bytes} key @param {boolean} isPrefix */
  constructor(key, isPrefix) {
    this.#key = key;
    this.#isPrefix = isPrefix;
  }

  async refresh() {
    const newest = await this.#read('');
    const [first] = this.#history.changes;
    const overlap = newest.changes.findIndex(({revision, key}) => revision === first?.revision && key === first.key);
    if (!this.#isExtended) this.#history = newest;
    else if (overlap >= 0) this.#history.changes.unshift(...newest.changes.slice(0, overlap));
    this.#draw(this.#isExtended && overlap < 0 && newest.changes.length > 0);
  }

  /** Makes the next refresh drop the older pages. */
  reset() {
    this.#isExtended = false;
  }

  /** @param {string} page @returns {Promise<History>} */
  #read(page) {
    return call('history', {key: btoa(this.#key), is_prefix: this.#isPrefix, page, use_archive: this.#usesArchive});
  }

  /** @param {HTMLButtonElement} button */
  async #showOlder(button) {
    button.ariaDisabled = 'true';  // a disabled button would lose the focus
    this.#isExtended = true;
    try {
      const older = await this.#read(this.#history.next_page);
      this.#history = {...older, changes: [...this.#history.changes, ...older.changes]};
      this.#draw(false);
    } catch (error) {
      button.ariaDisabled = null;
      toast(/** @type {Error} */ (error).message);
    }
  }

  /** Starts over, because the archive also has the versions before those that outlived the compaction.
   * @param {HTMLButtonElement} button */
  async #showArchive(button) {
    button.textContent = 'Reading the backup archive…';
    this.#usesArchive = true;
    this.#history = {...this.#history, changes: [], next_page: ''};
    await this.#showOlder(button);
    if (this.#history.next_page) await this.#showOlder(button);
  }

  #showNewest() {
    this.reset();
    this.refresh().catch((error) => toast(error.message));
  }

  /** @param {boolean} isBehind whether there are newer changes than those shown */
  #draw(isBehind) {
    const {changes, next_page: nextPage, compact_revision: compacted, is_partial: isPartial} = this.#history;
    let end = compacted > 0 && `The history before revision ${compacted} is compacted.`;
    if (end && this.#history.archive_note) end += ` ${this.#history.archive_note}`;
    if (isPartial) {
      end = 'This server records no times or users, and shows no versions from before a delete or a ' +
        'compaction. Stele records times and users, and lists deletes.';
    }
    if (changes.some(({diff}) => /^(---|\+\+\+) .*, secrets masked/m.test(diff))) this.onMasked();
    /** @param {(button: HTMLButtonElement) => unknown} read @returns {(event: MouseEvent) => unknown} */
    const once = (read) => (event) => {
      const button = /** @type {HTMLButtonElement} */ (event.target);
      return button.ariaDisabled || read(button);
    };
    const showOlder = once((button) => this.#showOlder(button));
    const showArchive = once((button) => this.#showArchive(button));
    const offersArchive = Boolean(this.#history.has_archive) && !this.#usesArchive && !nextPage;
    redraw(this.element, [changes, nextPage, end, isBehind, offersArchive], () => card(
      this.#isPrefix ? 'Recent changes' : 'Timeline',
      [changes.length === 0 && !nextPage && empty('No changes', 'Writes appear here as they happen.'),
        changes.length === 0 && nextPage && el('p.padded.muted', 'Nothing here changed in the newest revisions.'),
        changes.map((change) => this.#item(change)),
        el('div.padded.muted', nextPage ? el('button', {onclick: showOlder}, 'Show older changes') : end,
          offersArchive && [' ', el('button', {onclick: showArchive}, 'Continue in the backup archive')])],
      isBehind && el('button', {onclick: () => this.#showNewest()}, 'Show newer changes')));
  }

  /** @param {any} change @returns {HTMLElement} */
  #item(change) {
    const key = atob(change.key);
    const {type, revision, user} = change;
    /** @param {string} label @param {string} title @param {() => void} onclick */
    const action = (label, title, onclick) =>
      el('button.quiet', {title, onclick, 'data-focus': `${label} ${revision} ${key}`}, label);
    return el(`article.change.${toneOf(type)}`,
      el('div.row', pill(type), this.#isPrefix && keyLink(key),
        el('span.grow', user && [el('b', user), ' '],
          el('span.muted', change.time_ms > 0 || !this.#history.is_partial ? `${time(change.time_ms)} · ` : '',
            el('a', {href: linkTo('keys', {key, at: String(revision)})}, `revision ${revision}`),
            change.cause in CAUSES && ` · ${CAUSES[change.cause]}`)),
        change.has_before && action('Undo…', 'Undo this revision, and keep the later ones',
          () => previewUndo(this.#key, this.#isPrefix, revision)),
        change.has_before && this.#isPrefix &&
          action('Undo all since…', 'Return the whole folder to how it was before this change',
            () => previewRevert(this.#key, true, String(revision - 1)))),
      change.message && el('p.message', printableLines(atob(change.message))),
      !change.has_before && el('p.muted', 'The version before this one is compacted.'),
      change.diff && diffView(change));
  }
}
