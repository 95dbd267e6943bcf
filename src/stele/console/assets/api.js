// Calls to the console's server, and the token that they need.

const TOKEN = 'stele-token';

/** What the console was started with. */
export const session = {allows_writes: false, endpoints: /** @type {string[]} */ ([]), user: ''};

/** The time that the console's server has spent on this page's calls. */
export const spent = {ms: 0};

/** Secrets are masked until the user asks, and again when they go to another key or page. */
export const secrets = {areShown: false};

const BUSY_AFTER_MS = 300;
const PATIENCE_MS = 120_000;
let slowCalls = 0;

/** @param {number} more slow calls that are under way */
function showBusy(more) {
  slowCalls += more;
  document.body.classList.toggle('busy', slowCalls > 0);
}

/** @typedef {Error & {status?: number}} Failure a CallError, or an error of the page's own */

/** Its message is meant for the user. */
export class CallError extends Error {
  /** @param {number} status HTTP's, or 0 without an answer @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** Moves a token from the address into local storage, so that no copied link has it. */
export function takeToken() {
  const token = /^#token=(\w+)$/.exec(location.hash)?.[1];
  if (!token) return;
  localStorage.setItem(TOKEN, token);
  history.replaceState(null, '', '#/overview');
}

/** @param {string} name @param {object} [request] @returns {Promise<any>} */
export async function call(name, request = {}) {
  let response;
  let text;
  let isSlow = false;
  const timer = setTimeout(() => { isSlow = true; showBusy(1); }, BUSY_AFTER_MS);
  try {
    response = await fetch(`/api/${name}`, {
      method: 'POST',
      headers: {'Content-Type': 'application/json', 'X-Stele-Token': localStorage.getItem(TOKEN) ?? ''},
      body: JSON.stringify({shows_secrets: secrets.areShown, ...request}),
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
    text = await response.text();
  } catch {
    throw new CallError(0, 'the console does not answer; run `stele console` and open its URL');
  } finally {
    clearTimeout(timer);
    if (isSlow) showBusy(-1);
  }
  spent.ms += Number(response.headers.get('X-Stele-Took-Ms'));
  const body = response.headers.get('Content-Type')?.startsWith('application/json') ? JSON.parse(text) : {};
  if (response.ok) return body;
  const otherwise = response.status === 413 ? 'the value is too large; use a smaller one'
    : `the console answered with HTTP status ${response.status}; reload the page`;
  throw new CallError(response.status, body.error ?? otherwise);
}
