// Keeps a view up to date by polling. A watch would make the server send every change under a
// prefix, however busy it is; a poll costs the same whatever the clients do.
import {call, spent} from './api.js';
import {el, pagePart, redraw} from './dom.js';
import {span, time} from './format.js';
import {errorNotice, loading} from './widgets.js';

/** @typedef {import('./api.js').Failure} Failure */

const PAUSE_MS = 1000;
// A page has at most two loops, and each keeps the server busy a seventieth of the time at most.
const PAUSE_FACTOR = 70;
// A view is old if its next refresh is this late.
const LATE_MS = 5000;

const wakeUps = new EventTarget();
/** `readAt` is 0 while nothing is shown. @type {Map<AbortSignal, {pauseMs: number, isFailing: boolean, readAt: number}>} */
const loops = new Map();

/** Ends the pause of every loop. */
export const refreshNow = () => wakeUps.dispatchEvent(new Event('wake'));

document.addEventListener('visibilitychange', refreshNow);

function showState() {
  const states = [...loops.values()];
  const old = states.filter(({pauseMs, isFailing, readAt}) =>
    readAt > 0 && (isFailing || Date.now() > readAt + pauseMs + LATE_MS));
  const isFailing = old.length > 0 || states.some((state) => state.isFailing);
  const seconds = Math.max(0, ...states.map((state) => state.pauseMs)) / 1000;
  const button = pagePart('#live');
  button.classList.toggle('failing', isFailing);
  button.textContent = isFailing ? 'Retrying' : seconds > 5 ? `Every ${span(seconds)}` : 'Live';
  const since = Math.min(...old.map((state) => state.readAt));
  redraw(pagePart('#stale'), since, () =>
    old.length > 0 && el('p.notice.bad', `This page is not up to date. It shows the state of ${time(since)}.`));
}

// A call that hangs reports nothing, so the clock must tell.
setInterval(showState, PAUSE_MS);

/**
 * Calls `refresh` now and then again and again, except while the tab is hidden.
 * @param {object} options
 * @param {AbortSignal} options.signal ends the loop
 * @param {() => Promise<void>} options.refresh
 * @param {Element} options.errors shows why the last refresh failed
 * @param {() => import('./bytes.js').Bytes} [options.key] if the user may read it, the
 *     view is refreshed only when the store's revision has changed
 * @param {number} [options.fixedPauseMs] for a refresh whose cost does not grow with the store
 */
export async function follow({signal, refresh, errors, key, fixedPauseMs}) {
  let shownRevision = null;
  let previousMs = 0;
  let readAt = 0;
  let isWoken = false;
  let endPause = () => {};
  wakeUps.addEventListener('wake', () => { isWoken = true; endPause(); }, {signal});
  signal.addEventListener('abort', () => { loops.delete(signal); endPause(); });
  redraw(errors, 'loading', loading);
  while (!signal.aborted) {
    const state = {pauseMs: fixedPauseMs ?? PAUSE_MS, isFailing: false};
    const isForced = isWoken;
    isWoken = false;
    try {
      if (!document.hidden) {
        const revision = key ? (await call('revision', {key: btoa(key())})).revision : null;
        if (isForced || revision === null || revision !== shownRevision) {
          const before = spent.ms;
          await refresh();
          const tookMs = spent.ms - before;
          // One slow refresh, as during an election, does not slow the loop down.
          state.pauseMs = fixedPauseMs ??
            Math.max(PAUSE_MS, PAUSE_FACTOR * Math.min(tookMs, previousMs));
          previousMs = tookMs;
          shownRevision = revision;
        }
        readAt = Date.now();
        redraw(errors, null, () => null);
      }
    } catch (caught) {
      const error = /** @type {Failure} */ (caught);
      shownRevision = null;
      Object.assign(state, {pauseMs: 3 * PAUSE_MS, isFailing: error.status !== 501});
      redraw(errors, error.message, () => errorNotice(error));
    }
    if (signal.aborted) break;
    loops.set(signal, {...state, readAt});
    showState();
    if (isWoken) continue;
    await new Promise((resolve) => {
      endPause = () => resolve(undefined);
      setTimeout(resolve, state.pauseMs);
    });
  }
}
