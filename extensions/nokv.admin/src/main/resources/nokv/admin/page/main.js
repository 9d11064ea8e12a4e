// The frame of the page: head, sections, and which of them this process has.

import {actionsView, loadCommands} from './actions.js';
import {activityView} from './activity.js';
import {clusterView} from './cluster.js';
import {dataView} from './data.js';
import {h, problem, replace} from './dom.js';
import {eventsView} from './events.js';
import {clock, count, duration} from './format.js';
import {get} from './http.js';
import {live, start, subscribe} from './live.js';
import {overview} from './overview.js';
import {redisView} from './redis.js';

const view = document.getElementById('view');
let sections = [];
/** Ends the work of the section shown. */
let leave = () => {};

/** The sections, each with the route that it needs. */
const ALL = [
  {name: 'overview', title: 'Overview', show: overview, needs: 'GET /stats'},
  {name: 'cluster', title: 'Cluster', show: clusterView, needs: 'GET /commands/scheduler'},
  {name: 'activity', title: 'Activity', show: activityView, needs: 'POST /query/resp'},
  {name: 'redis', title: 'Redis keys', show: redisView, needs: 'POST /query/resp'},
  {name: 'data', title: 'Data', show: dataView, needs: 'GET /data'},
  {name: 'events', title: 'Events', show: eventsView, needs: 'GET /events'},
  {name: 'actions', title: 'Actions', show: actionsView, needs: 'GET /commands'}
];

function open() {
  const wanted = location.hash.slice(1).split('?')[0];
  const section = sections.find(each => each.name === wanted) ?? sections[0];
  for (const link of document.querySelectorAll('#sections a')) {
    if (link.hash === `#${section.name}`) {
      link.setAttribute('aria-current', 'page');
      link.scrollIntoView({block: 'nearest', inline: 'center'});
    } else link.removeAttribute('aria-current');
  }
  leave();
  document.title = `${section.title} – ${live.node.role} – NoKV`;
  const content = h('div', {class: section.name});
  view.replaceChildren(content);
  leave = section.show(content) ?? (() => {});
}

/** Of more stores, the head shows only some that need attention. */
const SHOWN_STORES = 7;
const STORE_COLORS = {down: 'bad', lagging: 'at-risk'};

function describeStore({store, state, lag_entries: entries, lag_millis: millis}) {
  const lag = millis >= 1000 ? `, ${duration(millis)} behind (${count(entries)} entries)` : '';
  return h('span', {class: STORE_COLORS[state] ?? ''}, `Store ${store}: ${state.replace('_', ' ')}${lag}`);
}

/** Returns how many stores may fail, the primary, and the lag of the stores. */
function replication({stores_may_fail: spare, primary, stores, warning}) {
  const address = stores.find(each => each.store === primary)?.address;
  const shown = stores.length > SHOWN_STORES ? stores.filter(each => each.state in STORE_COLORS) : stores;
  return [
    h(
      'strong',
      {class: spare === 0 ? 'bad' : warning ? 'at-risk' : 'good', title: warning ?? ''},
      `${spare || 'No'} more ${spare === 1 ? 'store' : 'stores'} may fail`
    ),
    primary !== undefined && h('span', {}, `Primary: store ${primary}${address ? ` at ${address}` : ''}`),
    ...shown.slice(0, SHOWN_STORES).map(describeStore)
  ];
}

function describe() {
  const {cluster} = live.stats;
  replace(document.getElementById('replication'), cluster && !live.problem ? replication(cluster) : []);
  const health = document.getElementById('health');
  const readOnly = Object.values(live.stats).some(group => group?.read_only === true);
  const unwritable = Object.values(live.stats)
    .map(group => group?.unwritable)
    .find(Boolean);
  const text = live.problem
    ? `no answer: ${live.problem.message}`
    : readOnly
      ? 'read-only after a disk failure'
      : unwritable
        ? `cannot write: ${unwritable}`
        : (live.stats.cluster?.state ?? 'available') !== 'available'
          ? 'no majority'
          : 'serving';
  if (health.textContent !== text) health.textContent = text;
  health.className = text === 'serving' ? 'good' : 'bad';
  const {node} = live;
  const facts = {
    Version: node.version,
    Commit: node.commit,
    Up: duration(Date.now() - node.started_millis),
    ...Object.fromEntries(Object.entries(node.frontends ?? {}).map(([name, address]) => [name, address])),
    Directory: node.directory
  };
  replace(
    document.getElementById('facts'),
    Object.entries(facts)
      .filter(([, value]) => value)
      .map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)))
  );
  document.getElementById('facts').title = `refreshed at ${clock(Date.now())}`;
}

async function load() {
  const {routes} = await get('routes');
  if (!routes.includes('GET /node')) throw new Error('The server is starting.');
  if (routes.includes('GET /commands')) await loadCommands();
  sections = ALL.filter(section => routes.includes(section.needs));
  document
    .getElementById('sections')
    .replaceChildren(...sections.map(section => h('a', {href: `#${section.name}`}, section.title)));
  subscribe(describe);
  await start();
  document.getElementById('role').textContent = live.node.role;
  window.addEventListener('hashchange', () => {
    open();
    view.focus({preventScroll: true});
  });
  open();
  document.body.dataset.loaded = 'true';
}

load().catch(error => {
  replace(view, problem(error));
  setTimeout(() => location.reload(), 5000);
});
