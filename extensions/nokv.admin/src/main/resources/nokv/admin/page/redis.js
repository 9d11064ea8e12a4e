// The browser for Redis keys. Collections and long values are read in parts.

import {h, panel, problem, replace, table} from './dom.js';
import {bytes, count, duration} from './format.js';
import {post} from './http.js';

const PART = 100;
const TEXT_PART = 16384;
const KEYS_PER_STEP = '1000';
const MAX_STEPS = 20;

/** Runs commands that only read, and returns their replies. Throws the first error. */
export async function ask(database, ...commands) {
  if (commands.length === 0) return [];
  const {replies} = await post('query/resp', {
    database,
    commands: commands.map(words => words.map(String))
  });
  const failed = replies.find(reply => reply.error !== undefined);
  if (failed) throw new Error(failed.error);
  return replies.map(reply => reply.value);
}

/** Splits a flat reply into groups of n. */
const groups = (list, n) => Array.from({length: list.length / n}, (_, i) => list.slice(i * n, i * n + n));

/**
 * How each type is shown: the command for its length, the columns, and a function that reads the part at a position and
 * returns its rows and the next position, or null at the end.
 */
const TYPES = {
  string: {
    length: 'STRLEN',
    unit: bytes,
    columns: ['Value'],
    async read(db, key, from = 0) {
      const [part, length] = await ask(db, ['GETRANGE', key, from, from + TEXT_PART - 1], ['STRLEN', key]);
      return {rows: [[part]], next: from + TEXT_PART < length ? from + TEXT_PART : null};
    }
  },
  list: {
    length: 'LLEN',
    columns: [['Index', 'number'], 'Element'],
    async read(db, key, from = 0) {
      const [part] = await ask(db, ['LRANGE', key, from, from + PART - 1]);
      return {
        rows: part.map((element, i) => [count(from + i), element]),
        next: part.length === PART ? from + PART : null
      };
    }
  },
  hash: {
    length: 'HLEN',
    columns: ['Field', 'Value'],
    async read(db, key, cursor = '0') {
      const [[next, part]] = await ask(db, ['HSCAN', key, cursor, 'COUNT', PART]);
      return {rows: groups(part, 2), next: next === '0' ? null : next};
    }
  },
  set: {
    length: 'SCARD',
    columns: ['Member'],
    async read(db, key, cursor = '0') {
      const [[next, part]] = await ask(db, ['SSCAN', key, cursor, 'COUNT', PART]);
      return {rows: groups(part, 1), next: next === '0' ? null : next};
    }
  },
  zset: {
    length: 'ZCARD',
    columns: [['Score', 'number'], 'Member'],
    async read(db, key, from = 0) {
      const [part] = await ask(db, ['ZRANGE', key, from, from + PART - 1, 'WITHSCORES']);
      return {
        rows: groups(part, 2).map(([member, score]) => [score, member]),
        next: part.length === 2 * PART ? from + PART : null
      };
    }
  },
  stream: {
    length: 'XLEN',
    columns: ['Entry', 'Fields'],
    async read(db, key, from = '-') {
      const [part] = await ask(db, ['XRANGE', key, from, '+', 'COUNT', PART]);
      return {
        rows: part.map(([id, fields]) => [
          id,
          groups(fields, 2)
            .map(pair => pair.join(' = '))
            .join('\n')
        ]),
        next: part.length === PART ? `(${part.at(-1)[0]}` : null
      };
    }
  }
};

async function showKey(element, db, key) {
  try {
    const [type, ttl] = await ask(db, ['TYPE', key], ['PTTL', key]);
    const kind = Object.hasOwn(TYPES, type) && TYPES[type];
    if (!kind) {
      const text =
        type === 'none'
          ? 'This key does not exist, or has just expired.'
          : `This key has the type ${type} of a module. Read it with the module's commands.`;
      replace(element, panel(key, {}, h('p', {class: 'empty'}, text)));
      return;
    }
    const [length, encoding, size] = await ask(
      db,
      [kind.length, key],
      ['OBJECT', 'ENCODING', key],
      ['MEMORY', 'USAGE', key]
    );
    const facts = {
      Type: type,
      Length: (kind.unit ?? count)(length),
      Size: bytes(size),
      Encoding: encoding,
      Expires: ttl < 0 ? 'never' : `in ${duration(ttl)}`
    };
    const parts = h('div', {class: 'parts'});
    replace(
      element,
      panel(
        key,
        {class: 'key'},
        h(
          'dl',
          {class: 'figures inline'},
          Object.entries(facts).map(([name, value]) => h('div', {}, h('dt', {}, name), h('dd', {}, value)))
        ),
        parts
      )
    );
    await showPart(parts, kind, position => kind.read(db, key, position));
  } catch (error) {
    replace(element, problem(error));
  }
}

async function showPart(parts, kind, read, position) {
  const {rows, next} = await read(position);
  parts.append(
    table(
      kind.columns,
      rows.map(row => row.map(cell => h('code', {class: 'value'}, cell))),
      'Empty.'
    )
  );
  if (next === null) return;
  const more = h(
    'button',
    {
      type: 'button',
      onclick: async () => {
        more.remove();
        await showPart(parts, kind, read, next).catch(error => parts.append(problem(error)));
      }
    },
    'Next part'
  );
  parts.append(more);
}

/** Shows this section. */
export function redisView(content) {
  const wanted = new URLSearchParams(location.hash.split('?')[1] ?? '').get('key');
  const database = h('input', {id: 'database', type: 'number', min: 0, max: 15, value: 0});
  const pattern = h('input', {
    id: 'pattern',
    type: 'search',
    placeholder: 'all keys, or a pattern such as user:*',
    autocomplete: 'off',
    spellcheck: 'false'
  });
  const type = h(
    'select',
    {id: 'type'},
    h('option', {value: ''}, 'any type'),
    Object.keys(TYPES).map(name => h('option', {}, name))
  );
  const list = h('ul', {class: 'keys'});
  const more = h('button', {type: 'button', hidden: true, onclick: () => next()}, 'More keys');
  const state = h('p', {role: 'status', class: 'empty'});
  const value = h('div', {class: 'detail'});
  let cursor = '0';

  /** Adds the next keys to the list. A rare pattern takes several steps. */
  async function next() {
    const db = database.valueAsNumber || 0;
    const filter = [...(pattern.value ? ['MATCH', pattern.value] : []), ...(type.value ? ['TYPE', type.value] : [])];
    more.disabled = true;
    try {
      let found = 0;
      for (let step = 0; step < MAX_STEPS && found < PART; step++) {
        const size = filter.length ? KEYS_PER_STEP : PART;
        const [[after, keys]] = await ask(db, ['SCAN', cursor, 'COUNT', size, ...filter]);
        const types = await ask(db, ...keys.map(key => ['TYPE', key]));
        list.append(
          ...keys.map((key, i) =>
            h(
              'li',
              {},
              h(
                'button',
                {type: 'button', onclick: event => choose(event, db, key)},
                h('span', {class: 'name'}, key),
                h('span', {class: 'type'}, types[i])
              )
            )
          )
        );
        cursor = after;
        found += keys.length;
        if (cursor === '0') break;
      }
      more.hidden = cursor === '0';
      const shown = list.children.length;
      state.textContent =
        shown === 0 && more.hidden ? 'No keys.' : `${count(shown)} keys${more.hidden ? '' : ' so far'}`;
    } catch (error) {
      state.textContent = error.message;
    }
    more.disabled = false;
  }

  function choose(event, db, key) {
    list.querySelector('[aria-current]')?.removeAttribute('aria-current');
    event.currentTarget.setAttribute('aria-current', 'true');
    showKey(value, db, key).then(() => value.scrollIntoView({block: 'nearest'}));
  }

  function search(event) {
    event?.preventDefault();
    cursor = '0';
    list.replaceChildren();
    next();
  }

  content.append(
    h(
      'form',
      {class: 'controls', onsubmit: search},
      h('label', {for: 'pattern'}, 'Keys'),
      pattern,
      type,
      h('label', {for: 'database'}, 'Database'),
      database,
      h('button', {}, 'Search')
    ),
    h('div', {class: 'browser'}, h('div', {class: 'list'}, state, list, more), value)
  );
  type.setAttribute('aria-label', 'Type');
  search();
  if (wanted !== null) showKey(value, 0, wanted);
}
