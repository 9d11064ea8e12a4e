// The cluster: where the replicas of each region are, the processes, and what placement does.

import {changesOf, commandNamed, openCommand, title} from './actions.js';
import {h, panel, problem, refresh, replace, table} from './dom.js';
import {bytes, count, duration} from './format.js';
import {get} from './http.js';
import {live, subscribe} from './live.js';

/** Regions that are shown at a time. */
const MAX_REGIONS = 200;
/** The stores list all their replicas for each refresh, so it waits this long for each region. */
const PAUSE_MILLIS_PER_REGION = 1;
/** Log entries; a replica on its way is always a few behind. */
const LAG = 1000;

const storeOf = peer => Number(peer.split('@')[1].replace('(learner)', ''));
const leaderOf = region => Number(region.leader.replace('store ', '')) || null;
const load = region => region.reads_per_second + region.writes_per_second;

/** Returns buttons for commands, with the values that the place of the buttons implies. */
const buttons = (commands, presets, done) =>
  h(
    'span',
    {class: 'buttons'},
    commands.map(command =>
      h(
        'button',
        {
          type: 'button',
          class: 'small',
          'data-key': `${command.name} ${JSON.stringify(presets)}`,
          onclick: () => openCommand(command, presets, done)
        },
        title(command)
      )
    )
  );

function cell(region, store, lags) {
  const peer = region.peers.find(each => storeOf(each) === store.id);
  if (!peer) return h('td', {class: 'none'});
  const lag = lags.get(`${store.id}/${region.id}`) ?? 0;
  const kind =
    store.state !== 'up'
      ? 'lost'
      : leaderOf(region) === store.id
        ? 'leader'
        : peer.endsWith('(learner)')
          ? 'learner'
          : lag > LAG
            ? 'behind'
            : 'follower';
  const text = {
    lost: 'the store does not report',
    leader: 'leader',
    learner: 'receives the data',
    behind: `${count(lag)} log entries behind`,
    follower: 'follower'
  }[kind];
  return h(
    'td',
    {class: kind, title: `region ${region.id} on store ${store.id}: ${text}`},
    h('span', {class: 'hidden'}, text)
  );
}

/** The range of keys from left to right: load, size, and one row for each store. */
function map(shown, stores, lags) {
  const greatest = Math.max(1, ...shown.map(load));
  const bar = region => {
    const element = h('i', {class: 'bar', title: `region ${region.id}: ${count(load(region))} commands a second`});
    element.style.height = `${Math.ceil((100 * load(region)) / greatest)}%`;
    return element;
  };
  return panel(
    'Keys',
    {class: 'wide'},
    h(
      'div',
      {class: 'scroll', tabindex: 0, role: 'region', 'aria-label': 'Map of the regions'},
      h(
        'table',
        {class: 'map'},
        h(
          'thead',
          {},
          h(
            'tr',
            {class: 'load'},
            h('th', {scope: 'row'}, 'Load'),
            shown.map(region => h('td', {}, bar(region)))
          ),
          h(
            'tr',
            {},
            h('th', {scope: 'row'}, 'Region'),
            shown.map(region =>
              h(
                'th',
                {scope: 'col', title: `${region.start} … ${region.end}`},
                h(
                  'a',
                  {
                    href: '#cluster',
                    'data-key': `map ${region.id}`,
                    onclick: event => {
                      event.preventDefault();
                      document.getElementById(`region-${region.id}`)?.scrollIntoView({block: 'center'});
                    }
                  },
                  region.id
                )
              )
            )
          )
        ),
        h(
          'tbody',
          {},
          stores.map(store =>
            h(
              'tr',
              {},
              h('th', {scope: 'row'}, `Store ${store.id}`),
              shown.map(region => cell(region, store, lags))
            )
          )
        )
      )
    ),
    h(
      'ul',
      {class: 'map-key'},
      ['leader', 'follower', 'learner', 'behind', 'lost'].map(kind =>
        h('li', {class: kind}, {learner: 'receives data', lost: 'store is silent'}[kind] ?? kind)
      )
    )
  );
}

function regionTable(regions, heading, done) {
  const changes = changesOf('region');
  const split = commandNamed('region split');
  return panel(
    heading,
    {class: 'wide'},
    table(
      [
        'Region',
        'From',
        'To',
        ['Leader', 'nowrap'],
        ['Replicas on', 'nowrap'],
        ['Size', 'number'],
        ['Reads', 'number'],
        ['Writes', 'number'],
        ['Change', 'nowrap']
      ],
      regions.map(region => [
        h('span', {id: `region-${region.id}`}, region.id),
        h('code', {}, region.start),
        h('code', {}, region.end),
        region.leader,
        region.peers.map(peer => peer.split('@')[1]).join(', '),
        bytes(region.size_bytes),
        `${count(region.reads_per_second)}\u00a0/s`,
        `${count(region.writes_per_second)}\u00a0/s`,
        [split && buttons([split], {key: ''}, done), buttons(changes, {region: region.id}, done)]
      ])
    )
  );
}

/** Addresses by store. */
const addresses = new Map();

/** Asks the cluster for the addresses if there is a new store: it need not be in the config file of this process. */
async function learnAddresses(stores) {
  if (stores.every(store => addresses.has(store.id))) return;
  const list = await get('commands/store/list').catch(() => ({stores: live.node.stores}));
  for (const {id, addr, address} of list.stores) addresses.set(id, addr ?? address);
}

/** The data of a store, and how far it is with those that it receives. */
function dataOf(process) {
  if (!process?.rebuild) return bytes(process?.data_bytes);
  const {received_bytes: received, remaining_bytes: remaining, remaining_millis: millis} = process.rebuild;
  const time = millis ? `, about ${duration(millis)} left` : '';
  return `received ${bytes(received)} of ${bytes(received + remaining)}${time}`;
}

/** Shows the rank of a store that is up, with its reason. */
function rankOf(store, process) {
  const reported = process?.writable === false ? 'cannot write' : (process?.rank ?? 'sound');
  const rank = reported === 'sound' && store.slow ? 'slow' : reported;
  if (rank === 'sound') return h('span', {class: 'good'}, 'up');
  return h('span', {class: 'bad'}, process?.rank_reason ? `up, ${rank}: ${process.rank_reason}` : `up, ${rank}`);
}

function processTable(scheduler, processes, done) {
  const known = new Map(processes.map(process => [process.store, process]));
  const changes = changesOf('store', 'region');
  const rows = scheduler.stores.map(store => {
    const process = known.get(store.id);
    const drain = store.peers ? 'draining' : 'drained';
    const state = store.draining && store.state === 'up' ? drain : store.state;
    return [
      `Store ${store.id}`,
      addresses.get(store.id) ?? '–',
      state === 'up'
        ? rankOf(store, process)
        : h('span', {class: 'bad'}, state === drain ? state : `${state} for ${duration(store.silent_millis)}`),
      process?.version || '–',
      count(store.peers),
      count(store.leaders),
      `${count(store.keys_per_second)}\u00a0/s`,
      dataOf(process),
      bytes(process?.disk_free_bytes),
      buttons(changes, {store: store.id}, done)
    ];
  });
  const service = live.node.timestamp_service;
  if (service) rows.push(['Timestamps', service, '–', '–', '–', '–', '–', '–', '–', '']);
  if (live.node.role === 'gateway') {
    rows.push([
      'This gateway',
      Object.values(live.node.frontends).join(', '),
      h('span', {class: 'good'}, 'up'),
      live.node.version,
      '–',
      '–',
      '–',
      '–',
      '–',
      ''
    ]);
  }
  return panel(
    'Processes',
    {class: 'wide'},
    table(
      [
        'Process',
        'Address',
        ['State', 'nowrap'],
        'Version',
        ['Replicas', 'number'],
        ['Leaders', 'number'],
        ['Load', 'number'],
        ['Data', 'number'],
        ['Disk free', 'number'],
        ['Change', 'nowrap']
      ],
      rows
    )
  );
}

function placement(scheduler) {
  const rows = [...scheduler.under_way, ...scheduler.ended];
  return panel(
    'Placement',
    {class: 'wide'},
    h(
      'p',
      {class: 'doc'},
      `Runs on ${scheduler.placement_at}. Clients that hold a snapshot: ${count(scheduler.clients)}.`
    ),
    table(
      ['Region', 'Change', 'Reason', 'State', ['Since', 'number']],
      rows.map(each => [
        each.region,
        each.change,
        each.reason,
        each.outcome ?? 'in progress',
        duration(each.age_millis)
      ]),
      'No changes so far.'
    )
  );
}

/** Shows this section; returns the function that ends it. */
export function clusterView(content) {
  let asking = false;
  let from = '';
  let notBefore = 0;
  const panels = h('div', {}, h('p', {class: 'empty', role: 'status'}, 'Asking the stores …'));
  const key = h('input', {autocomplete: 'off', spellcheck: 'false', placeholder: 'text, hex:…'});
  const onsubmit = event => {
    event.preventDefault();
    from = key.value;
    show();
  };
  const search = h(
    'form',
    {class: 'controls', onsubmit},
    h('label', {}, 'Regions from key ', key),
    h('button', {}, 'Show')
  );
  replace(content, panels);
  async function show() {
    notBefore = 0;
    if (asking) return;
    asking = true;
    const asked = from;
    try {
      const [scheduler, {processes}] = await Promise.all([
        get('commands/scheduler', {key: asked, limit: MAX_REGIONS}),
        get('commands/processes')
      ]);
      await learnAddresses(scheduler.stores);
      const lags = new Map(
        processes.flatMap(each => each.lagging.map(({region, entries}) => [`${each.store}/${region}`, entries]))
      );
      const regions = inKeyOrder(scheduler.regions);
      const total = regions.length + (scheduler.regions_not_shown ?? 0);
      const part = total === regions.length ? '' : `${asked ? '' : 'the busiest '}${count(regions.length)} of `;
      if (part && !search.isConnected) content.prepend(search);
      if (asked === from) notBefore = Date.now() + total * PAUSE_MILLIS_PER_REGION;
      refresh(
        panels,
        h(
          'div',
          {class: 'panels'},
          map(regions, scheduler.stores, lags),
          processTable(scheduler, processes, show),
          regionTable(regions, `Regions (${part}${count(total)})`, show),
          placement(scheduler)
        )
      );
    } catch (error) {
      replace(panels, problem(error));
    }
    asking = false;
  }
  show();
  return subscribe(() => Date.now() >= notBefore && show());
}

/** Orders regions by their ranges if they cover all keys: each begins where another one ends. */
function inKeyOrder(regions) {
  const byStart = new Map(regions.map(region => [region.start, region]));
  const ordered = [];
  for (let next = byStart.get('-'); next && ordered.length < regions.length; next = byStart.get(next.end))
    ordered.push(next);
  return ordered.length === regions.length ? ordered : regions;
}
