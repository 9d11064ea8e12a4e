// The browser for an application's data: its named maps, and the entries of a map or column family, in key order.

import {h, problem, replace, table} from './dom.js';
import {bytes, clock, count} from './format.js';
import {get} from './http.js';
import {live} from './live.js';

const PART = 100;
const MAPS = 20;
const SHORT_VALUE = 200;
const WHOLE_VALUE = 65536;

/** Returns the time in a version, whose low 18 bits are a counter. */
const written = version => h('span', {title: `version ${version}`}, clock(Number(BigInt(version) >> 18n)));

/** Redis keys are in reserved families, which this section does not show. */
function nothingFound() {
  const served = 'resp' in (live.node.frontends ?? {});
  return [
    'Found no entries in this map or family. Keys of Redis clients are under ',
    served ? h('a', {href: '#redis'}, 'Redis keys') : '"Redis keys" at a process that serves them',
    '.'
  ];
}

/** Shows this section. */
export function dataView(content) {
  const field = (name, label, properties) =>
    h('label', {}, label, ' ', h('input', {name, autocomplete: 'off', spellcheck: 'false', ...properties}));
  const result = h('div', {class: 'parts'});
  /** The conditions of the last search; answers to earlier ones are not shown. */
  let current;
  const maps = h('div', {class: 'maps'});
  const form = h(
    'form',
    {class: 'controls', onsubmit: search},
    field('map', 'Map', {placeholder: 'none', oninput: listMaps}),
    field('family', 'Family', {type: 'number', min: 0, value: 0}),
    field('prefix', 'Prefix', {placeholder: 'text, hex:…'}),
    field('start', 'From', {}),
    field('end', 'To', {}),
    h('label', {}, h('input', {type: 'checkbox', name: 'reverse', value: 1}), ' last first'),
    h('button', {}, 'Show')
  );

  /** Lists the maps whose names begin with what is typed. */
  async function listMaps() {
    const prefix = form.elements.map.value;
    form.elements.family.disabled = prefix !== '';
    try {
      const found = await get('data/maps', {prefix, limit: MAPS});
      if (prefix !== form.elements.map.value) return;
      const rows = found.maps.map(map => [
        h('button', {type: 'button', class: 'small', onclick: () => choose(map.name)}, map.name),
        h('code', {class: 'value'}, map.keys),
        h('code', {class: 'value'}, map.values)
      ]);
      replace(
        maps,
        rows.length > 0 && table(['Map', 'Keys', 'Values'], rows),
        found.more && h('p', {class: 'empty'}, 'There are more maps; type the beginning of a name.')
      );
    } catch (error) {
      replace(maps, problem(error));
    }
  }

  function choose(name) {
    form.reset();
    form.elements.map.value = name;
    listMaps();
    search();
  }

  /** Returns a cell with the value; a longer one can be opened. */
  function value(entry, space) {
    const shown = h('code', {class: 'value'}, entry.value);
    if (entry.bytes <= SHORT_VALUE) return shown;
    const button = h(
      'button',
      {
        type: 'button',
        class: 'small',
        onclick: async () => {
          const whole = await get('data', {...space, start: entry.key, limit: 1, value_limit: WHOLE_VALUE});
          if (whole.entries[0]?.key === entry.key) shown.textContent = whole.entries[0].value;
          button.remove();
        }
      },
      entry.bytes > WHOLE_VALUE ? `first ${bytes(WHOLE_VALUE)}` : 'whole value'
    );
    return [shown, ' ', button];
  }

  /** Shows the entries after a key, at the version of the first part. */
  async function append(given, after, at) {
    try {
      const {entries, next, version} = await get('data', {...given, after, at, limit: PART, value_limit: SHORT_VALUE});
      if (given !== current) return;
      result.append(
        table(
          ['Key', 'Value', ['Size', 'number'], ['Written', 'number extra']],
          entries.map(entry => [
            h('code', {class: 'value'}, entry.key),
            value(entry, {map: given.map, family: given.family}),
            bytes(entry.bytes),
            written(entry.version)
          ]),
          nothingFound()
        )
      );
      if (next === null || next === undefined) return;
      const more = h(
        'button',
        {
          type: 'button',
          onclick: () => {
            more.remove();
            append(given, next, version);
          }
        },
        `Next ${count(PART)}`
      );
      result.append(more);
    } catch (error) {
      if (given === current) result.append(problem(error));
    }
  }

  function search(event) {
    event?.preventDefault();
    replace(result);
    current = Object.fromEntries(new FormData(form));
    append(current);
  }

  content.append(form, maps, result);
  listMaps();
  search();
}
