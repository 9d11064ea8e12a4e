// The metrics that the overview shows. Those that a process does not have are left out.

import {bytes, bytesPerSecond, count, duration, micros, perSecond, ratio} from './format.js';

/**
 * Charts: title, format, and lines of label, metric, and whether its rate is shown. A chart for trouble stays hidden
 * while there is none.
 */
export const CHARTS = [
  [
    'Throughput of commands',
    perSecond,
    [
      ['commands', 'resp.commands', true],
      ['errors', 'resp.errors', true]
    ]
  ],
  [
    'Latency of commands',
    micros,
    [
      ['p50', 'resp.latency.p50'],
      ['p99', 'resp.latency.p99']
    ]
  ],
  [
    'Time of slow requests, each second',
    micros,
    [
      ['queueing', 'resp.slow_queue_micros', true],
      ['disk or leader read', 'resp.slow_fetch_micros', true],
      ['execution', 'resp.slow_execute_micros', true],
      ['fsync', 'resp.slow_sync_micros', true],
      ['replication', 'resp.slow_replication_micros', true]
    ],
    'trouble'
  ],
  [
    'Clients’ lookups',
    perSecond,
    [
      ['hits', 'resp.keyspace_hits', true],
      ['misses', 'resp.keyspace_misses', true]
    ]
  ],
  [
    'Clients’ traffic',
    bytesPerSecond,
    [
      ['received', 'resp.bytes_in', true],
      ['sent', 'resp.bytes_out', true]
    ]
  ],
  [
    'Written to disk',
    bytesPerSecond,
    [
      ['log', 'wal.bytes', true],
      ['flushes', 'flush.bytes', true],
      ['compactions', 'compaction.bytes_written', true],
      ['value log', 'value_log.appended_bytes', true]
    ]
  ],
  [
    'Fsync latency',
    micros,
    [
      ['p50', 'disk.sync_latency.p50'],
      ['p99', 'disk.sync_latency.p99']
    ]
  ],
  [
    'Transactions',
    perSecond,
    [
      ['committed', 'txn.committed', true],
      ['conflicts', 'txn.conflicts', true]
    ]
  ],
  [
    'Block cache',
    perSecond,
    [
      ['hits', 'cache.hits', true],
      ['misses', 'cache.misses', true],
      ['index misses', 'cache.index_misses', true]
    ]
  ],
  [
    'Memory',
    bytes,
    [
      ['heap used', 'jvm.heap_used_bytes'],
      ['cache', 'cache.bytes'],
      ['memtables', 'lsm.memtable_bytes']
    ]
  ],
  ['Waiting writes', perSecond, [['stalls', 'write.stalls', true]], 'trouble'],
  [
    'Messages between stores',
    perSecond,
    [
      ['sent', 'transport.messages', true],
      ['dropped', 'transport.drops', true]
    ]
  ],
  [
    'Timestamps',
    perSecond,
    [
      ['requests', 'tso.batch_size', true],
      ['renewals', 'tso.renewals', true]
    ]
  ]
];

/** Groups of figures: title, and rows of label, name in /stats, and format. */
export const GROUPS = [
  [
    'Value log',
    [
      ['Files', 'value_log.segments', count],
      ['Size', 'value_log.bytes', bytes],
      ['Live values', 'value_log.live_bytes', bytes],
      ['Garbage', 'value_log.discarded_bytes', bytes],
      ['Size per live byte', 'value_log.space_amplification', ratio],
      ['Collections', 'value_log.collections', count]
    ]
  ],
  [
    'Caches',
    [
      ['Block cache', 'cache.bytes', bytes],
      ['Limit', 'cache.limit_bytes', bytes],
      ['Indexes and filters', 'lsm.index_bytes', bytes],
      ['Of these cached', 'cache.index_bytes', bytes],
      ['Row cache', 'cache.row_bytes', bytes],
      ['Row cache hits', 'cache.row_hits', count],
      ['Evicted blocks', 'cache.evictions', count]
    ]
  ],
  [
    'Writes',
    [
      ['Stalls', 'write.stalls', count],
      ['Memtables', 'lsm.memtable_bytes', bytes],
      ['Waiting for flush', 'lsm.sealed_memtables', count],
      ['Flushes at level 0', 'lsm.level0_flushes', count],
      ['Running compactions', 'compaction.running', count],
      ['Queued', 'write.queued_bytes', bytes]
    ]
  ],
  [
    'Transactions',
    [
      ['Open', 'txn.open', count],
      ['Oldest snapshot', 'txn.oldest_snapshot_age_millis', duration],
      ['Committed', 'txn.committed', count],
      ['Conflicts', 'txn.conflicts', count]
    ]
  ],
  [
    'Redis clients',
    [
      ['Connections', 'resp.connections', count],
      ['Rejected', 'resp.connections_rejected', count],
      ['Commands', 'resp.commands', count],
      ['Error replies', 'resp.errors', count],
      ['Keys found', 'resp.keyspace_hits', count],
      ['Keys missing', 'resp.keyspace_misses', count]
    ]
  ],
  [
    'Network',
    [
      ['Open streams', 'transport.streams', count],
      ['Unreachable stores', 'transport.blocked_peers', count],
      ['Snapshots', 'transport.snapshots', count],
      ['Retries', 'transport.retries', count]
    ]
  ]
];
