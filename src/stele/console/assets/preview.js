// The dialog that shows what a write would change, and then makes it.
import {call, session} from './api.js';
import {printable} from './bytes.js';
import {diffView} from './diff_view.js';
import {el, fill} from './dom.js';
import {counted, number, time, utcOffset, zoneName} from './format.js';
import {refreshNow} from './live.js';
import {errorNotice, mono, notice, openDialog, pill, toast} from './widgets.js';

/** @typedef {import('./bytes.js').Bytes} Bytes */
/** @typedef {import('./api.js').Failure} Failure */

/** @param {any} preview of a revert @returns {string} what the revision or time was taken to mean */
function describeTarget({target, asked_ms: askedMs, written_ms: writtenMs}) {
  const written = writtenMs ? `was written at ${time(writtenMs)}` : 'has no known time';
  return `Revision ${target} ${askedMs ? `was the newest at ${time(askedMs)}. It ` : ''}${written}.`;
}

/** @param {any} preview @param {string} skipReason @returns {import('./dom.js').Child} */
function describe(preview, skipReason) {
  const {summary, total, changes, skipped, skipped_total: skippedTotal, target, refusal} = preview;
  /** @type {{authors?: {user: string, count: number}[], conflicts?: string}} */
  const {authors = [], conflicts = ''} = preview;
  return [
    target && el('p.muted', {id: 'resolved'}, describeTarget(preview)),
    refusal && errorNotice(new Error(refusal)),
    conflicts && el('div.notice.warn', conflicts.split('\n').map((line) => el('div', line))),
    authors.length > 0 && el('p.notice.warn', {id: 'authors'}, 'This takes back the changes of ',
      authors.map(({user, count}, i) => [i > 0 && ', ', el('b', user), ` (${counted(count, 'key')})`]), '.'),
    total === 0 ? !conflicts && notice('plain', 'There is nothing to change.')
      : el('p', `${target ? `Returning to revision ${target}` : 'This'} changes ${summary} in one revision.`),
    skippedTotal > 0 && el('div.notice.warn', `${counted(skippedTotal, 'key')} left unchanged, ${skipReason}:`,
      skipped.map((/** @type {string} */ key) => el('div', mono(printable(atob(key)))))),
    changes.map((/** @type {any} */ change) =>
      el('div.planned', el('p', pill(change.type), ' ', mono(printable(atob(change.key))),
        change.last_change && el('span.muted', ` · last changed in ${change.last_change}`)), diffView(change))),
    total > changes.length &&
      notice('plain', `${number(total - changes.length)} more are not shown, and will change too.`)];
}

/**
 * @param {object} options
 * @param {string} options.title
 * @param {string} options.verb on the button that writes
 * @param {HTMLElement} [options.form] what the user fills in; changing it withdraws the preview
 * @param {(isRetry: boolean) => Promise<any>} options.ask gets a preview; `isRetry` after a conflict
 * @param {() => string} [options.skipReason]
 * @param {boolean} [options.startsNow] without a click on Preview
 * @param {() => void} [options.onWritten]
 */
export function openPreview({title, verb, form, ask, skipReason = () => '', startsNow, onWritten}) {
  const result = el('div.stack');
  const previewButton = el('button', {id: 'preview', onclick: () => show(false)}, 'Preview');
  const commitButton = el('button.primary', {id: 'commit', disabled: true, onclick: commit}, verb);
  const message = el('input.grow', {id: 'message', placeholder: 'Why? History shows it.', 'aria-label': 'Message'});
  const dialog = openDialog(title, form, result, el('footer.row', session.allows_writes && message,
    !session.allows_writes && el('span.grow.muted', 'To write, start the console with --allow-writes.'),
    el('button', {onclick: () => dialog.close()}, 'Cancel'), previewButton, commitButton));
  const unsaved = notice('warn', 'Your text is not saved. Choose Cancel to discard it.');
  let plan = 0;
  // Counts withdrawals, so that a late answer for older input is dropped.
  let round = 0;

  function withdraw() {
    commitButton.disabled = true;
    fill(result);
    return ++round;
  }

  /** @param {Failure} error */
  function fail(error) {
    fill(result, errorNotice(error), error.status === 409 &&
      el('div', el('button', {id: 'retry', onclick: () => show(true)}, 'Compare with what is there now')));
    result.scrollIntoView({block: 'nearest'});
  }

  /** @param {boolean} isRetry */
  async function show(isRetry) {
    const own = withdraw();
    fill(result, el('p.muted', 'Comparing…'));
    try {
      const preview = await ask(isRetry);
      if (own !== round) return;
      plan = preview.plan;
      fill(result, describe(preview, skipReason()));
      commitButton.disabled = !plan || !session.allows_writes;
      result.firstElementChild?.scrollIntoView({block: 'center'});
    } catch (error) {
      if (own === round) fail(/** @type {Failure} */ (error));
    }
  }

  async function commit() {
    previewButton.focus();
    commitButton.disabled = true;
    result.prepend(notice('plain', 'Writing…'));
    try {
      const {revision} = await call('commit', {plan, message: message.value});
      dialog.close();
      toast(`Written in revision ${revision}.`);
      onWritten?.();
    } catch (caught) {
      const error = /** @type {Failure} */ (caught);
      fail(error.status === 0 ? new Error('no answer has arrived, so the change may or may not have been made; ' +
        'preview it again to see what is left') : error);
    }
    refreshNow();
  }

  let isEdited = false;
  form?.addEventListener('input', (event) => {
    isEdited ||= event.target instanceof HTMLTextAreaElement;
    withdraw();
  });
  dialog.addEventListener('keydown', (event) => {
    if (event.key !== 'Escape' || !isEdited) return;
    event.preventDefault();
    result.prepend(unsaved);
  });
  form?.addEventListener('keydown', (event) => {
    const isInField = event.target instanceof HTMLInputElement;
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey || isInField)) show(false);
  });
  if (startsNow) show(false);
}

/** @param {Bytes} key @param {boolean} isPrefix @param {string} to a revision or a time; empty to ask */
export function previewRevert(key, isPrefix, to) {
  const point = el('input.grow', {value: to, placeholder: '1042, 10m or 2026-12-24 14:00', id: 'point'});
  const leased = el('input', {type: 'checkbox', id: 'leased'});
  openPreview({
    title: `Revert ${printable(key) || 'all keys'}`,
    verb: 'Revert',
    form: el('div.stack',
      el('label.row', 'To a revision or a time', point, el('span.muted', zoneName())),
      el('label.row.muted', leased, 'Include keys that have or had a lease, which can break locks and elections')),
    ask: () => call('preview-revert', {
      key: btoa(key), is_prefix: isPrefix, to: point.value.trim(), includes_leased: leased.checked,
      zone: zoneName(), utc_offset: utcOffset(Date.now()),
    }),
    skipReason: () =>
      (leased.checked ? 'because the lease of that time has ended' : 'because of a lease, now or at that time'),
    startsNow: to !== '',
  });
}

/** @param {Bytes} key @param {boolean} isPrefix @param {number} revision */
export function previewUndo(key, isPrefix, revision) {
  const skips = el('input', {type: 'checkbox', id: 'skip-conflicts'});
  openPreview({
    title: `Undo revision ${revision} in ${printable(key) || 'all keys'}`,
    verb: 'Undo',
    form: isPrefix ? el('label.row.muted', skips, 'Leave keys that have changed again, and undo the rest') : undefined,
    ask: () => call('preview-undo', {key: btoa(key), is_prefix: isPrefix, revision, skips_conflicts: skips.checked}),
    skipReason: () => 'because of a lease, now or at that time',
    startsNow: true,
  });
}

/** @param {Bytes} key @param {number} modRevision of the version that the user has seen */
export function previewDelete(key, modRevision) {
  openPreview({
    title: `Delete ${printable(key)}`,
    verb: 'Delete',
    ask: (isRetry) =>
      call('preview-edit', {key: btoa(key), deletes: true, mod_revision: isRetry ? undefined : modRevision}),
    skipReason: () => 'because it belongs to a lease; revoke the lease, or use stele del',
    startsNow: true,
  });
}
