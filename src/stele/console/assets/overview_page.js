// The verdict, the members, and what the cluster is busy with.
import {call} from './api.js';
import {chart} from './chart.js';
import {el, fill, redraw} from './dom.js';
import {capitalized, counted, latency, number, size, time} from './format.js';
import {follow} from './live.js';
import {card, meter, mono, notice, pill, prose, table, toneOf} from './widgets.js';

const PAUSE_MS = 2000;
const HISTORY_MS = 300000;
const BUSIEST_ROWS = 5;

/** Kept while other pages are shown. @type {import('./chart.js').Sample[]} */
let samples = [];

/** @param {any[]} members @param {string} field @returns {number[]} of those that report it */
const figures = (members, field) =>
  members.map((member) => member[field]).filter((value) => value !== undefined);
/** @param {number[]} values @returns {number | undefined} */
const largest = (values) => (values.length > 0 ? Math.max(...values) : undefined);
/** @param {number[]} values @returns {number | undefined} */
const sum = (values) => (values.length > 0 ? values.reduce((a, b) => a + b) : undefined);

/** @param {{health: string, headline: string, members: any[]}} status @returns {HTMLElement} */
function verdict({health, headline, members}) {
  /** @param {string} label @param {number} [value] */
  const figure = (label, value) =>
    value !== undefined && el('div.figure', el('b', number(value)), el('span', label));
  const answering = members.filter((member) => member.error === undefined).length;
  return el(`section.card.row.verdict.${toneOf(health)}`,
    el('div.grow', el('h1', capitalized(headline)),
      members.length > 0 && el('p.muted', `${answering} of ${counted(members.length, 'member')} answering`)),
    figure('keys', largest(figures(members, 'keys'))),
    figure('revision', largest(figures(members, 'revision'))),
    figure('connections', sum(figures(members, 'client_connections'))),
    figure('watchers', sum(figures(members, 'watchers'))));
}

/** @param {any[]} findings @returns {HTMLElement[]} */
const problems = (findings) => findings.map(({is_problem: isProblem, text, fix}) =>
  el(`div.notice.${isProblem ? 'warn' : 'plain'}`, el('b', prose(text)),
    el('p', 'Fix: ', prose(fix))));

/** @param {any[]} members @returns {HTMLElement} */
const memberTable = (members) => card('Members', table(
  ['Member', 'Role', 'Endpoint', 'Version', '#Lag', 'Store', '#Disk free', 'Certificate ends'],
  members.map((member) => [
    el('b', {title: member.id}, member.name), pill(member.role), mono(member.endpoint),
    member.version ?? '–', number(member.lag),
    member.quota_bytes
      ? meter(member.store_bytes_in_use, member.quota_bytes,
        `${size(member.store_bytes_in_use)} of ${size(member.quota_bytes)}`)
      : size(member.store_bytes_in_use),
    size(member.disk_free_bytes),
    member.certificate_end_ms
      ? el('span', {title: time(member.certificate_end_ms)}, time(member.certificate_end_ms).slice(0, 10)) : '–'])));

/** @param {any} backup @returns {HTMLElement} */
const backupTable = (backup) => card('Backup', backup.oldest_revision > 0
  ? table(['Restorable from', 'To', '#Gaps', '#Lag'], [[
    `${time(backup.oldest_time_ms)}, revision ${backup.oldest_revision}`,
    `${time(backup.newest_time_ms)}, revision ${backup.newest_revision}`,
    number(backup.gaps), backup.lag_ms === undefined ? '–' : `${Math.ceil(backup.lag_ms / 1000)} s`]])
  : el('p.padded.muted', 'The first checkpoint is not complete.'));

/** @param {any[]} quotas @returns {HTMLElement} */
const quotaTable = (quotas) => card('Quotas', table(['Quota', 'Use', 'Rates per member', '#Refused'],
  quotas.map(({summary: [name, ...rest]}) => [mono(name), ...rest])));

/** @param {string} title @param {any[]} rows @returns {HTMLElement} */
const busiest = (title, rows) => el('section.card', table([title, '#Per second', '#p99'],
  rows.slice(0, BUSIEST_ROWS).map((row) =>
    [mono(row.name || '(none)'), number(row.per_second), latency(row.p99_us)])));

/** @param {any} status @param {any} [activity] */
function addSample(status, activity) {
  const total = activity?.window_ms > 0 ? activity.total : undefined;
  const timed = total?.per_second > 0 ? total : undefined;
  const timeMs = Date.now();
  samples = samples.filter((sample) => timeMs - sample.timeMs < HISTORY_MS);
  samples.push({timeMs, rate: total?.per_second, p50: timed?.p50_us, p99: timed?.p99_us,
    bytes: largest(figures(status.members, 'store_bytes_in_use'))});
}

/** @param {import('./main.js').Visit} visit */
export function showOverview({root, signal}) {
  const [errors, head, findings, charts, members, backup, limits, load] =
    ['div', 'div', 'div.stack', 'div.grid', 'div', 'div', 'div', 'div.grid'].map((selector) => el(selector));
  fill(head, el('p.muted', 'Asking the members…'));
  fill(root, el('div.stack', errors, head, findings, charts, members, backup, limits, load));
  async function refresh() {
    const {status, quotas, activity, activity_error: activityError} = await call('overview');
    addSample(status, activity);
    const isReached = status.members.length > 0;
    fill(head, verdict(status));
    redraw(findings, status.findings, () => problems(status.findings));
    redraw(members, status.members, () => isReached && memberTable(status.members));
    fill(backup, status.backup && backupTable(status.backup));
    redraw(limits, quotas, () => quotas.length > 0 && quotaTable(quotas));
    fill(charts, activity && [
      chart('Requests', samples, [{field: 'rate', label: 'per second', tone: 'accent'}], number),
      chart('Latency', samples, [{field: 'p50', label: 'p50', tone: 'good'},
        {field: 'p99', label: 'p99', tone: 'warn'}], latency),
    ], isReached && chart('Store size', samples, [{field: 'bytes', label: 'largest member', tone: 'accent'}], size));
    fill(load, !activity && isReached && notice('plain', `No request rates or latency: ${activityError}.`),
      activity?.methods.length > 0 && [busiest('Busiest methods', activity.methods),
        busiest('Busiest prefixes', activity.prefixes), busiest('Busiest clients', activity.clients)]);
  }
  follow({signal, errors, refresh, fixedPauseMs: PAUSE_MS});
}
