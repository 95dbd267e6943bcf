// The dialog that edits or creates a key.
import {call} from './api.js';
import {fromHex, fromText, isPlainText, printable, toHex, toText} from './bytes.js';
import {el} from './dom.js';
import {openPreview} from './preview.js';
import {linkTo} from './routes.js';

/**
 * @param {import('./bytes.js').Bytes} key for a new key, the folder that it goes into
 * @param {?{value: string, indented: string, is_yaml: boolean, mod_revision: number}} current as the server gave it,
 *     with no mask; null for a new key
 */
export function editKey(key, current) {
  const value = atob(current?.value ?? '');
  const modRevision = current?.mod_revision ?? 0;
  // A text field drops carriage returns. They can be put back only if every line had one.
  const lineEnd = value.includes('\r\n') && !/(?<!\r)\n/.test(value) ? '\r\n' : '\n';
  const isHex = !isPlainText(value.replaceAll(lineEnd, '\n'));
  const name = el('input.grow.mono', {id: 'name', 'aria-label': 'Name of the key', placeholder: 'name'});
  const field = el('textarea', {'aria-label': 'Value', spellcheck: 'false'});
  field.value = isHex ? toHex(value, ' ').replace(/ (.{47})/g, '$1\n').replace(/^ /m, '') : toText(value) ?? '';
  const isJson = !isHex && Boolean(current?.indented);
  const isYaml = !isHex && Boolean(current?.is_yaml);
  const checks = el('input', {type: 'checkbox', id: 'check', checked: true});
  if (isJson) field.value = current?.indented ?? '';
  // A prefix that the user has typed may lack the separator.
  const start = current || !/[^!-/:-@[-`{-~]$/.test(key) ? key : `${key}/`;
  const fullKey = () => start + fromText(name.value);
  openPreview({
    title: current ? `Edit ${printable(key)}` : 'New key',
    verb: 'Save',
    form: el('div.stack', !current && el('label.row.mono', printable(start), name),
      isHex && el('p.muted', 'This value is not plain text, so it is edited in hex.'), field,
      (isJson || isYaml) && el('label.row.muted', checks,
        isJson ? 'Check the JSON, and save it in the layout that it had' : 'Check the YAML')),
    async ask(isRetry) {
      const edited = isHex ? fromHex(field.value) : fromText(field.value.replaceAll('\n', lineEnd));
      if (!current && name.value === '') throw new Error('enter a name for the key');
      if (edited === null) throw new Error('write two hex digits for each byte');
      return call('preview-edit', {
        key: btoa(fullKey()), value: btoa(edited), mod_revision: isRetry ? undefined : modRevision,
        is_json: isJson && checks.checked, is_yaml: isYaml && checks.checked,
      });
    },
    onWritten() { location.hash = linkTo('keys', {key: fullKey()}); },
  });
}
