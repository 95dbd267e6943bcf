// The tree or the search on the left, and the chosen key or folder on the right.
import {readAccess} from './access.js';
import {fromText, printable, toText} from './bytes.js';
import {el, fill} from './dom.js';
import {showFolder, showKey} from './key_panel.js';
import {follow, refreshNow} from './live.js';
import {linkTo} from './routes.js';
import {Search} from './search.js';
import {Tree} from './tree.js';
import {loading} from './widgets.js';

const TYPING_PAUSE_MS = 300;

/** @param {import('./main.js').Visit} visit @returns {(params: import('./routes.js').Params) => void} */
export function showKeys({root, params, signal}) {
  const tree = new Tree();
  const [errors, panel] = [el('div'), el('div')];
  const matches = el('div.listing', {hidden: ''});
  let typing = 0;
  /** @type {?Search} */
  let found = null;
  const text = el('input.grow', {type: 'search', placeholder: 'Search keys  ( / )', 'aria-label': 'Search keys',
    oninput() {
      clearTimeout(typing);
      typing = setTimeout(search, TYPING_PAUSE_MS);
    }});
  const inValues = el('input', {type: 'checkbox', onchange: search});
  const under = el('input.grow', {placeholder: 'Only under this prefix', 'aria-label': 'Only under this prefix',
    onchange() {
      setRoot(fromText(under.value), true);
      location.hash = linkTo('keys', {folder: tree.root});
    }});
  const offers = el('div.row.offers', {hidden: ''});
  /** Null until it is known. @type {?import('./access.js').Access} */
  let access = null;
  let chosen = params;

  /** A search keeps only to a prefix that the user has typed. @type {import('./bytes.js').Bytes} */
  let searched = '';

  /** @param {import('./bytes.js').Bytes} prefix @param {boolean} [isTyped] */
  function setRoot(prefix, isTyped) {
    searched = isTyped ? prefix : '';
    under.value = toText(prefix) ?? printable(prefix);
    tree.setRoot(prefix);
    search();
  }

  function search() {
    matches.hidden = text.value === '';
    tree.element.hidden = !matches.hidden;
    found = matches.hidden ? null : new Search(searched, fromText(text.value), inValues.checked);
    fill(matches, found?.element);
    refreshNow();
  }

  let leavePanel = new AbortController();
  signal.addEventListener('abort', () => leavePanel.abort());

  /** @param {import('./routes.js').Params} link */
  function choose(link) {
    chosen = link;
    if (!access) return;
    const {key, folder, at} = access.startAt(link);
    const readable = access.prefixOf(key || folder || '');
    if (readable !== undefined && !tree.root.startsWith(readable)) setRoot(readable);
    leavePanel.abort();
    leavePanel = new AbortController();
    const prefix = folder ?? tree.root;
    document.title = `${printable(key || prefix) || 'Keys'} · Stele`;
    if (key) showKey(panel, leavePanel.signal, key, Math.max(0, parseInt(at, 10) || 0));
    else showFolder(panel, leavePanel.signal, prefix);
    tree.select(key || prefix, !key);
    // In a narrow window, the panel is below the tree.
    if (key && panel.offsetTop > finder.offsetTop + finder.offsetHeight) panel.scrollIntoView();
  }

  const finder = el('aside.card',
    el('div.finder', el('div.row', text, el('label.muted', inValues, ' and values')), el('div.row', under), offers),
    errors, tree.element, matches);
  fill(root, el('div.browser', finder, panel));
  fill(panel, loading());
  readAccess().then((known) => {
    if (signal.aborted) return;
    access = known;
    offers.hidden = !known.isRestricted;
    fill(offers, known.offers());
    const [first] = known.prefixes;
    if (first !== undefined) setRoot(first);
    choose(chosen);
    const hasTree = !known.isRestricted || first !== undefined;
    follow({signal, errors, key: () => tree.root, async refresh() {
      if (found || hasTree) await (found ?? tree).refresh();
    }});
  });
  return choose;
}
