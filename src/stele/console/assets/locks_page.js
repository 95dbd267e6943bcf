// Who holds each lock or leads each election, and who waits.
import {printable} from './bytes.js';
import {el} from './dom.js';
import {number, time} from './format.js';
import {showList} from './list_page.js';
import {linkTo} from './routes.js';
import {card, empty, mono, notice, pageHead, paramField, pill, table} from './widgets.js';

const VALUE_CHARACTERS = 80;

/** @param {string} title @param {any[][]} queues @returns {import('./dom.js').Child} */
const queueTable = (title, queues) => queues.length > 0 && card(title, el('div.stacked', table(
  ['Name', 'State', 'Lease', 'Since', 'Host', 'User', 'Value'],
  queues.flatMap((queue) => queue.map((place, i) => [
    i === 0 && mono(place.name), pill(place.state),
    el('a.mono', {href: linkTo('keys', {key: atob(place.key)})}, place.lease),
    time(place.since_ms), place.host || '–', place.user || '–',
    mono(place.value.slice(0, VALUE_CHARACTERS) || '–')])))));

/** @param {any} answer @returns {import('./dom.js').Child} */
function drawLocks({places, total}) {
  if (total === 0) {
    return el('div.card', empty('No locks and no elections',
      '`stele lock NAME` takes a lock, and `stele elect NAME VALUE` joins an election.'));
  }
  /** @type {any[][]} */
  const queues = [];
  for (const place of places) {
    if (place.state !== 'waits') queues.push([]);
    queues[queues.length - 1].push(place);
  }
  return [
    total > places.length &&
      notice('plain', `These are the first ${places.length} of ${number(total)}. Enter a prefix to see others.`),
    queueTable('Locks', queues.filter(([first]) => first.state === 'holds')),
    queueTable('Elections', queues.filter(([first]) => first.state === 'leads'))];
}

/** @param {import('./main.js').Visit} visit */
export function showLocks(visit) {
  const prefix = visit.params.prefix ?? '';
  showList(visit, {
    head: pageHead('Locks and elections', '`stele lease revoke LEASE` takes a lock away from its holder.',
      paramField('locks', 'prefix', printable(prefix), 'Only under this prefix')),
    name: 'locks',
    request: {prefix: btoa(prefix)},
    key: () => prefix,
    draw: drawLocks,
  });
}
