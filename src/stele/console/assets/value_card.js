// A value, in the format that the user chooses.
import {firstBytes, fromText, isPlainText, printableLines, toArray, toText, visible} from './bytes.js';
import {el, fill} from './dom.js';
import {size} from './format.js';
import {hexDump, jsonText, parseJson, yamlText} from './value_text.js';
import {card} from './widgets.js';

const SHOWN_BYTES = 128 * 1024;
const TOKEN = new RegExp([
  /(?<name>"(?:[^"\\\n]|\\.){0,200}"(?=:)|(?<![^\s])[\w./-]{1,200}(?=:(?:\s|$)))/,
  /(?<string>"(?:[^"\\\n]|\\.){0,2000}")/,
  /(?<comment>(?<![^\s])#.*)/,
  /(?<literal>(?<![^\s])(?:-?\d[\d.e+-]{0,40}|true|false|null)(?=,?$))/,
].map((part) => part.source).join('|'), 'gm');

/** @param {string} text JSON or YAML @returns {import('./dom.js').Child} */
function highlighted(text) {
  const parts = [];
  let at = 0;
  for (const {0: token, index, groups = {}} of text.matchAll(TOKEN)) {
    parts.push(text.slice(at, index), el(`span.${Object.keys(groups).find((kind) => groups[kind])}`, token));
    at = index + token.length;
  }
  return [parts, text.slice(at)];
}

/** @param {import('./bytes.js').Bytes} bytes */
function download(bytes) {
  const href = URL.createObjectURL(new Blob([toArray(bytes)], {type: 'application/octet-stream'}));
  el('a', {href, download: 'value.bin'}).click();
  URL.revokeObjectURL(href);
}

/**
 * @param {{value: string, yaml: string, is_masked: boolean}} kv as the server gave it
 * @param {string} facts shown beside the title
 * @param {{format: string}} choice keeps the user's format when the value changes
 * @returns {HTMLElement}
 */
export function valueCard({value, yaml, is_masked: isMasked}, facts, choice) {
  const bytes = atob(value);
  const shown = firstBytes(bytes, SHOWN_BYTES);
  const isCut = Math.max(bytes.length, fromText(yaml).length) > SHOWN_BYTES;
  const text = toText(shown);
  const json = text === null ? null : parseJson(text);
  /** @type {Record<string, false | (() => import('./dom.js').Child)>} */
  const formats = {
    JSON: json !== null && (() => highlighted(visible(jsonText(json)))),
    YAML: text !== null && (() => highlighted(visible(json === null ? text : yamlText(json)))),
    Text: () => printableLines(shown),
    Hex: !isMasked && (() => hexDump(shown)),
  };
  if (yaml) formats.YAML = () => highlighted(printableLines(firstBytes(fromText(yaml), SHOWN_BYTES)));
  let guess = 'Text';
  if (yaml) guess = 'YAML';
  else if (json !== null && typeof json !== 'string') guess = 'JSON';
  else if (!isMasked && !isPlainText(bytes.replaceAll('\r\n', '\n'))) guess = 'Hex';
  else if (/^(---|[\w.-]+:( .*)?)$/m.test(text ?? '')) guess = 'YAML';

  const body = el('pre.value', {tabindex: 0});
  const buttons = Object.keys(formats).map((format) => el('button.quiet', {
    disabled: !formats[format],
    onclick() {
      choice.format = format;
      draw();
    },
  }, format));
  function draw() {
    const format = formats[choice.format] ? choice.format : guess;
    for (const button of buttons) button.setAttribute('aria-pressed', String(button.textContent === format));
    const render = formats[format];
    fill(body, bytes === '' ? el('span.comment', 'The value is empty.') : render && render());
  }
  draw();
  return card('Value',
    [body, isCut &&
      el('p.padded.muted', `These are the first ${size(SHOWN_BYTES)}. Download the value to see it all.`)],
    [el('span.muted', facts), el('span', buttons),
      el('button.quiet', {disabled: isMasked, onclick: () => download(bytes)}, 'Download')]);
}
