// The registered services: their states, their instances, and how these have changed.
import {el, fill, redraw} from './dom.js';
import {Feed} from './feed.js';
import {moveInList} from './keyboard.js';
import {pagedTable} from './paged_table.js';
import {choiceOf, choose, linkOf, matcherOf} from './services_choice.js';
import {drainedHostRow, drawNotices, drawTimeline, instanceRow, serviceRow} from './services_parts.js';
import {card, empty, pageHead, paramField} from './widgets.js';

/** @typedef {import('./services_choice.js').Choice} Choice */
/** @typedef {import('./services_choice.js').Instance} Instance */
/** @typedef {import('./services_choice.js').Service} Service */
/** @typedef {import('./services_parts.js').DrainedHost} DrainedHost */
/** @typedef {{changes: import('./services_parts.js').Change[], has_history: boolean}} Timeline */
/**
 * @typedef {object} Survey
 * @property {Service[]} services
 * @property {Instance[]} instances
 * @property {DrainedHost[]} drained_hosts
 * @property {string[]} warnings
 * @property {boolean} is_partial
 */

/** @param {Survey} survey @param {Choice} choice @returns {HTMLElement} why no instance is shown */
function explainNothing({services, is_partial: isPartial}, {domain, service}) {
  const flag = domain && ` --domain ${domain}`;
  if (service && !services.some(({name}) => name === service)) {
    return empty(`No service ${service}`,
      `It has had no instance in the last 15 minutes${isPartial ? ', or your user may not read it' : ''}.`);
  }
  if (services.length > 0) return empty('Nothing matches', 'Every word must occur. `tag:NAME` selects a tag.');
  return empty(domain ? `No services in ${domain}` : 'No services',
    `\`stele service register NAME HOST:PORT${flag}\` adds one. For those of another domain, enter it above.`);
}

/**
 * @param {() => Choice} choice
 * @param {HTMLElement} timeline the card beside the services
 * @returns {{element: HTMLElement, show: (survey: ?Survey) => void}}
 */
function surveyView(choice, timeline) {
  /** @type {?Survey} */
  let shown = null;
  const notices = el('div.stack');
  const services = pagedTable({
    title: 'Services', headings: ['Service', 'State', 'Instances'], pageSize: 10,
    row: (/** @type {Service} */ each) => serviceRow(each, choice()),
    nothing: () => shown && explainNothing(shown, choice()),
  });
  const hosts = pagedTable({
    title: 'Drained hosts', headings: ['Host', 'Since', 'Note'], pageSize: 10,
    row: drainedHostRow, nothing: () => null,
  });
  const instances = pagedTable({
    title: 'Instances', pageSize: 50,
    headings: ['Instance', 'State', 'Since', 'Reason', 'Address', 'Host', 'Tags', '#Weight', 'Metadata'],
    row: (/** @type {Instance} */ each) => instanceRow(each, choice()), nothing: () => null,
  });
  services.element.id = 'services';
  services.element.classList.add('listing');
  services.element.addEventListener('keydown', moveInList);
  hosts.element.id = 'drained-hosts';
  instances.element.id = 'instances';
  const element = el('div.stack', notices, el('div.pair', services.element, timeline), hosts.element,
    instances.element);
  return {element, show(survey) {
    shown = survey;
    element.hidden = !survey;
    if (!survey) return;
    const down = survey.services.filter((each) => each.is_down).map(({name}) => name);
    const facts = {down, warnings: survey.warnings, isPartial: survey.is_partial};
    redraw(notices, [facts, choice()], () => drawNotices(facts, choice()));
    const chosen = choose(survey, choice());
    services.show(chosen.services, [choice(), survey.services.length > 0]);
    hosts.show(survey.drained_hosts, null);
    hosts.element.hidden = survey.drained_hosts.length === 0;
    instances.show(chosen.instances, choice());
    instances.element.hidden = chosen.instances.length === 0;
  }};
}

/** @param {import('./main.js').Visit} visit @returns {import('./main.js').Update} */
export function showServices({root, params, signal}) {
  let choice = choiceOf(params);
  /** @type {Feed<Survey>} */
  const survey = new Feed('services', signal, showSurvey);
  /** @type {Feed<Timeline>} */
  const timeline = new Feed('service-timeline', signal, showTimeline);
  const changes = el('div.changes', {tabindex: 0, role: 'group', 'aria-label': 'Changes of states'});
  const timelineCard = card('Timeline', [timeline.errors, changes], el('span.muted', 'Last day, up to 100'));
  timelineCard.id = 'service-timeline';
  const view = surveyView(() => choice, timelineCard);
  const scope = el('div.row');
  const filter = el('input', {
    type: 'search', name: 'filter', size: 28, placeholder: 'Filter by text or tag:NAME', 'aria-label': 'Filter',
    oninput() {
      choice = {...choice, filter: filter.value};
      history.replaceState(null, '', linkOf(choice));
      show();
    },
  });
  const domain = Object.assign(paramField('services', 'domain', '', 'Domain of the services'), {name: 'domain'});

  function showSurvey() {
    view.show(survey.answer);
  }

  function showTimeline() {
    const {answer} = timeline;
    redraw(changes, [answer, choice], () =>
      answer && drawTimeline(answer.changes.filter(matcherOf(choice.filter)), answer.has_history, choice));
  }

  function show() {
    redraw(scope, choice, () => choice.service && [
      el('a', {href: linkOf({...choice, service: ''})}, 'All services'), el('span.muted', '/'),
      el('b.wrapped', choice.service)]);
    showSurvey();
    showTimeline();
  }

  /** @type {import('./main.js').Update} */
  function update(newParams) {
    choice = choiceOf(newParams);
    filter.value = choice.filter;
    domain.value = choice.domain;
    survey.ask({domain: choice.domain});
    timeline.ask({domain: choice.domain, service: choice.service});
    show();
  }

  fill(root, el('div.stack.services',
    pageHead('Services', 'Which instances are ready, and why the others are not.', [filter, domain]),
    survey.errors, scope, view.element));
  update(params);
  return update;
}
