// Keys and values. They are arbitrary bytes, kept as strings with one character for each byte, which
// is what atob and btoa convert from and to the API's base64.

/** @typedef {string} Bytes */

/** @param {Bytes} bytes @returns {Uint8Array<ArrayBuffer>} */
export const toArray = (bytes) => Uint8Array.from(bytes, (byte) => byte.charCodeAt(0));

/** @param {string} text @returns {Bytes} */
export const fromText = (text) =>
  Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');

/** @param {Bytes} bytes @returns {?string} null if they are not UTF-8 */
export function toText(bytes) {
  try {
    return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(toArray(bytes));
  } catch {
    return null;
  }
}

/** @param {Bytes} bytes @param {string} [before] each byte @returns {string} */
export const toHex = (bytes, before = '') =>
  Array.from(bytes, (byte) => before + byte.charCodeAt(0).toString(16).padStart(2, '0')).join('');

/** @param {string} hex may have spaces @returns {?Bytes} null if it is malformed */
export function fromHex(hex) {
  const digits = hex.replace(/\s/g, '');
  if (digits.length % 2 !== 0 || /[^0-9a-f]/i.test(digits)) return null;
  return digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)));
}

/**
 * Escapes the characters that are invisible or that reorder text, except tabs and line feeds, and
 * the two joiners, which scripts and emoji need.
 * @param {string} text @returns {string}
 */
export const visible = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu,
  (found) => ('\n\t\u200c\u200d'.includes(found) ? found : toHex(fromText(found), '\\x')));

/** @param {Bytes} bytes @returns {string} text in which every byte can be seen */
export const printableLines = (bytes) =>
  visible(toText(bytes) ?? bytes.replace(/[\x80-\xff]/g, (byte) => toHex(byte, '\\x')));

/** @param {Bytes} bytes @returns {string} the same on one line */
export const printable = (bytes) =>
  printableLines(bytes).replace(/[\n\t]/g, (byte) => toHex(byte, '\\x'));

/** @param {Bytes} bytes @returns {boolean} whether they are text that a text field keeps */
export const isPlainText = (bytes) => !/[^\P{Cc}\n\t]/u.test(toText(bytes) ?? '\0');

/** @param {Bytes} bytes @param {number} size @returns {Bytes} at most that many, and no part of a character */
export function firstBytes(bytes, size) {
  let end = size;
  while (end > size - 3 && /[\x80-\xbf]/.test(bytes[end] ?? '')) end--;
  return bytes.slice(0, end);
}
