// The keys that the console's user may read, if these are not all keys.
import {call} from './api.js';
import {printable} from './bytes.js';
import {el} from './dom.js';
import {linkTo} from './routes.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/** @typedef {import('./routes.js').Params} Params */

export class Access {
  /** @param {{is_restricted: boolean, prefixes: string[], keys: string[]}} answer */
  constructor(answer) {
    this.isRestricted = answer.is_restricted;
    this.prefixes = answer.prefixes.map((prefix) => atob(prefix));
    this.keys = answer.keys.map((key) => atob(key));
  }

  /** @param {Bytes} key @returns {Bytes | undefined} the readable prefix that it is under */
  prefixOf(key) {
    return this.prefixes.find((prefix) => key.startsWith(prefix));
  }

  /** @param {Params} link @returns {Params} for a user who may read only single keys, the first one */
  startAt(link) {
    return link.key || this.prefixes.length > 0 || this.keys.length === 0 ? link : {key: this.keys[0]};
  }

  /** @returns {import('./dom.js').Child} a link to each prefix and key */
  offers() {
    return [el('span.muted', this.prefixes.length + this.keys.length > 0 ? 'You may read' : 'Your roles let you read no keys.'),
      this.prefixes.map((folder) => el('a.mono', {href: linkTo('keys', {folder})}, printable(folder))),
      this.keys.map((key) => el('a.mono', {href: linkTo('keys', {key})}, printable(key)))];
  }
}

/** @returns {Promise<Access>} without a restriction if the store does not tell; the page then shows why */
export const readAccess = async () =>
  new Access(await call('access').catch(() => ({is_restricted: false, prefixes: [], keys: []})));
