// What is shown of the chosen key or folder.
import {call, secrets, session} from './api.js';
import {printable, visible} from './bytes.js';
import {el, fill, redraw} from './dom.js';
import {editKey} from './editor.js';
import {number, size} from './format.js';
import {follow, refreshNow} from './live.js';
import {previewDelete, previewRevert} from './preview.js';
import {linkTo} from './routes.js';
import {Timeline} from './timeline.js';
import {valueCard} from './value_card.js';
import {empty, toast} from './widgets.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */

/** @param {Bytes} key @returns {HTMLElement} with a link for each folder above it */
function pathHeading(key) {
  let above = '';
  const parts = key.split(/(?<=\/)/).map((part) => {
    above += part;
    return above === key ? printable(part) : el('a', {href: linkTo('keys', {folder: above})}, printable(part));
  });
  return key === '' ? el('h1.grow', 'All keys') : el('h1.path.grow', parts);
}

/** @param {string} id @param {string} label @param {() => void} onclick @returns {HTMLElement} */
const writeButton = (id, label, onclick) => el('button', {
  id, onclick, disabled: !session.allows_writes,
  title: !session.allows_writes && 'Start the console with --allow-writes to change keys',
}, label);

/** @param {Timeline} timeline @returns {HTMLElement} hidden until something is masked */
function secretsButton(timeline) {
  const button = el('button', {id: 'secrets', hidden: '', onclick() {
    secrets.areShown = !secrets.areShown;
    button.textContent = secrets.areShown ? 'Mask secrets' : 'Show secrets';
    timeline.reset();
    refreshNow();
  }}, 'Show secrets');
  timeline.onMasked = () => { button.hidden = false; };
  return button;
}

/** @param {Bytes} key @param {any} kv the version that is shown */
function edit(key, kv) {
  if (kv.is_masked) toast('The editor shows secrets, so choose “Show secrets” first.');
  else editKey(key, kv);
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {Bytes} prefix */
export function showFolder(root, signal, prefix) {
  const errors = el('div');
  const timeline = new Timeline(prefix, true);
  fill(root, el('div.stack',
    el('div.row', pathHeading(prefix), secretsButton(timeline),
      writeButton('create', 'New key', () => editKey(prefix, null)),
      el('button', {id: 'revert', onclick: () => previewRevert(prefix, true, '')}, 'Compare or revert…')),
    errors, timeline.element));
  follow({signal, errors, key: () => prefix, refresh: () => timeline.refresh()});
}

/** @param {HTMLElement} root @param {AbortSignal} signal @param {Bytes} key @param {number} at 0 for now */
export function showKey(root, signal, key, at) {
  const [errors, actions, value] = [el('div'), el('div.row'), el('div.stack')];
  const timeline = new Timeline(key, false);
  const reveal = secretsButton(timeline);
  fill(root, el('div.stack', el('div.row', pathHeading(key), reveal, actions), errors, value, timeline.element));
  const choice = {format: ''};
  async function refresh() {
    const kv = await call('key', {key: btoa(key), revision: at});
    if (kv.is_masked) reveal.hidden = false;
    redraw(actions, kv, () => (at > 0
      ? el('button', {onclick: () => previewRevert(key, false, String(at))}, 'Restore this version…')
      : [writeButton('edit', kv.exists ? 'Edit' : 'Create', () => edit(key, kv)),
        kv.exists && writeButton('delete', 'Delete…', () => previewDelete(key, kv.mod_revision)),
        el('button', {id: 'revert', onclick: () => previewRevert(key, false, '')}, 'Compare or revert…')]));
    const facts = [visible(kv.kind), size(kv.size), `version ${number(kv.version)}`,
      `revision ${kv.mod_revision}`, kv.lease && `lease ${kv.lease}`].filter(Boolean).join(' · ');
    redraw(value, kv, () => [
      at > 0 && el('p.notice.warn', `This is the key at revision ${at}. `,
        el('a', {href: linkTo('keys', {key})}, 'Show it as it is now')),
      kv.exists ? valueCard(kv, facts, choice)
        : el('div.card', empty('This key does not exist', 'If it was deleted, undo that in the timeline.'))]);
    await timeline.refresh();
  }
  follow({signal, errors, key: () => key, refresh});
}
