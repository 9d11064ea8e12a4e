// The state of this process: charts of the last hour, and the figures of /stats.

import {chart} from './chart.js';
import {watchCheckpoints} from './checkpoints.js';
import {h, panel, refresh, table} from './dom.js';
import {bytes, count, micros, percent, perSecond} from './format.js';
import {latest, live, rates, series, stat, subscribe, times} from './live.js';
import {CHARTS, GROUPS} from './metrics.js';
import {ask} from './redis.js';
import {servicePanels} from './services.js';

/** The number of a chart's latest line, for the row of key figures. */
const rate = name => latest(rates(name));

/** The server counts its keys by a scan, so the page asks less often than for the other figures. */
const KEYS_MILLIS = 30_000;
/** The number of Redis keys in all databases; null = not known, undefined = this process has none. */
let keys;
let keysAsked = -Infinity;

async function countKeys(show) {
  if (stat('resp.commands') === undefined || Date.now() - keysAsked < KEYS_MILLIS) return;
  keys ??= null;
  keysAsked = Infinity;
  try {
    const [info] = await ask(0, ['INFO', 'keyspace']);
    keys = [...info.matchAll(/:keys=(\d+)/g)].reduce((sum, match) => sum + Number(match[1]), 0);
  } catch {
    keys = null; // the head of the page says why
  }
  keysAsked = Date.now();
  show();
}

/** Returns the share of hits; null = there were no lookups, undefined = this process has none. */
const share = (hits, misses) => (hits === undefined ? hits : hits + misses > 0 ? hits / (hits + misses) : null);

function readsPerLookup() {
  const lookups = rate('cache.lookups');
  return lookups === undefined ? lookups : lookups > 0 ? rate('cache.lookup_reads') / lookups : null;
}

function headline(checkpointBytes) {
  const data = ['lsm.table_bytes', 'value_log.bytes', 'wal.bytes_held']
    .map(stat)
    .concat(checkpointBytes)
    .filter(value => value !== undefined);
  const figures = [
    ['Keys', keys, count],
    ['Hit rate since start', share(stat('resp.keyspace_hits'), stat('resp.keyspace_misses')), percent],
    ['Commands', rate('resp.commands'), perSecond],
    ['Latency p99', latest(series('resp.latency.p99')), micros],
    ['Clients', stat('resp.connections'), count],
    ['Commits', series('resp.commands') ? undefined : rate('txn.committed'), perSecond],
    ['Block cache hits', share(rate('cache.hits'), rate('cache.misses')), percent],
    ['File reads per lookup', readsPerLookup(), value => value?.toFixed(2) ?? '–'],
    ['Heap', latest(series('jvm.heap_used_bytes')), bytes],
    ['Data on disk', data.length ? data.reduce((sum, value) => sum + value, 0) : undefined, bytes],
    ['Disk free', live.node.disk_free_bytes, bytes]
  ];
  return h(
    'dl',
    {class: 'headline'},
    figures
      .filter(([, value]) => value !== undefined)
      .map(([label, value, format]) => h('div', {}, h('dt', {}, label), h('dd', {}, format(value))))
  );
}

function charts() {
  return CHARTS.map(([title, format, lines, trouble]) => {
    const shown = lines
      .filter(([, name]) => series(name))
      .map(([label, name, isRate]) => ({label, values: isRate ? rates(name) : series(name)}));
    if (trouble && !shown.some(line => line.values.some(value => value > 0))) return false;
    return shown.length > 0 && chart(title, times(), shown, format);
  });
}

function group([title, rows]) {
  const present = rows.filter(([, name]) => stat(name) !== undefined);
  return (
    present.length > 0 &&
    panel(
      title,
      {},
      h(
        'dl',
        {class: 'figures'},
        present.map(([label, name, format]) => {
          const value = stat(name);
          return h(
            'div',
            {},
            h('dt', {}, label),
            h('dd', {'data-stat': name, 'data-value': value, title: name}, format(value))
          );
        })
      )
    )
  );
}

function levels() {
  const all = stat('lsm.levels');
  const used = all?.filter(level => level.tables > 0);
  return (
    all &&
    panel(
      'Levels',
      {class: 'wide'},
      table(
        ['Level', ['Tables', 'number'], ['Size', 'number'], ['Entries', 'number'], ['In the value log', 'number']],
        used.map(level => [
          `L${level.level}`,
          count(level.tables),
          bytes(level.bytes),
          count(level.entries),
          bytes(level.value_bytes)
        ]),
        'No tables yet: all data are in memory and in the log.'
      )
    )
  );
}

function disk(checkpointBytes) {
  const {disk_free_bytes: free, disk_total_bytes: total} = live.node;
  if (stat('lsm.table_bytes') === undefined) return false;
  const parts = [
    ['Tables', 'lsm.table_bytes'],
    ['Value log', 'value_log.bytes'],
    ['Log', 'wal.bytes_held']
  ];
  return panel(
    'Disk',
    {},
    h(
      'dl',
      {class: 'figures'},
      parts
        .filter(([, name]) => stat(name) !== undefined)
        .map(([label, name]) =>
          h(
            'div',
            {},
            h('dt', {}, label),
            h('dd', {'data-stat': name, 'data-value': stat(name), title: name}, bytes(stat(name)))
          )
        ),
      checkpointBytes !== undefined && h('div', {}, h('dt', {}, 'Checkpoints'), h('dd', {}, bytes(checkpointBytes))),
      free !== undefined && h('div', {}, h('dt', {}, 'Free'), h('dd', {}, bytes(free))),
      free !== undefined &&
        h('div', {}, h('dt', {}, 'Used or reserved'), h('dd', {}, `${bytes(total - free)} of ${bytes(total)}`)),
      free !== undefined &&
        h('meter', {
          min: 0,
          max: total,
          high: total * 0.9,
          optimum: 0,
          value: total - free,
          'aria-label': 'Disk used or reserved'
        })
    )
  );
}

function memory() {
  const claims = Object.entries(stat('memory.claims') ?? {}).sort((a, b) => b[1] - a[1]);
  const claimed = stat('memory.claimed_bytes');
  const limit = stat('memory.limit_bytes');
  const heap = latest(series('jvm.heap_used_bytes'));
  const heapLimit = latest(series('jvm.heap_max_bytes'));
  return panel(
    'Memory',
    {},
    h(
      'dl',
      {class: 'figures'},
      heap !== undefined && h('div', {}, h('dt', {}, 'Heap'), h('dd', {}, `${bytes(heap)} of ${bytes(heapLimit)}`)),
      limit !== undefined && h('div', {}, h('dt', {}, 'Budget'), h('dd', {}, `${bytes(claimed)} of ${bytes(limit)}`)),
      claims
        .slice(0, 5)
        .map(([name, size]) =>
          h('div', {}, h('dt', {}, `for ${name.replace(/[._]/g, ' ')}`), h('dd', {}, bytes(size)))
        )
    )
  );
}

/** Says so if the cache is full, and still has to read indexes and filters for a tenth of the lookups. */
function moreMemory() {
  const isFull = stat('cache.bytes') > 0.9 * stat('cache.limit_bytes');
  const misses = rate('cache.index_misses');
  const lacking = stat('lsm.index_bytes') - stat('cache.index_bytes');
  if (!(isFull && lacking > 0 && misses > 10 && misses > 0.1 * rate('cache.lookups'))) return false;
  const text =
    `The cache lacks ${bytes(lacking)} of indexes and filters, so lookups read them from the files again and again. ` +
    `About ${bytes(2 * lacking)} more heap (-Xmx) would hold them all, ` +
    'if the machine or container has 480 MiB beside that heap; with less, a larger heap gives smaller caches. ' +
    'If engine.memory_budget or engine.block_cache_size is set, raise it too.';
  return panel('More memory would help', {class: 'wide'}, h('p', {}, text));
}

function unusedOptions() {
  const lines = stat('config.unused_options');
  return lines && panel('Options without effect', {class: 'wide'}, lines.map(line => h('p', {}, line)));
}

/** Shows this section; returns the function that ends it. */
export function overview(content) {
  const figures = h('div');
  const services = h('div', {class: 'halves'});
  const details = h('div');
  content.append(figures, services, details);
  const checkpoints = watchCheckpoints(show);
  const showFigures = () => refresh(figures, headline(checkpoints.bytes()));
  const showServices = servicePanels(services);
  function show() {
    countKeys(showFigures);
    checkpoints.update();
    showFigures();
    showServices();
    refresh(
      details,
      moreMemory(),
      unusedOptions(),
      h('div', {class: 'charts'}, charts()),
      h('div', {class: 'panels'}, levels(), disk(checkpoints.bytes()), checkpoints.panel(), memory(), GROUPS.map(group))
    );
  }
  show();
  return subscribe(show);
}
