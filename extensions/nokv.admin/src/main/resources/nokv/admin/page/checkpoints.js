// The checkpoints in the directory of this process, and the disk space that they keep.

import {h, panel, problem, table} from './dom.js';
import {bytes} from './format.js';
import {get, post} from './http.js';
import {live} from './live.js';

/** The server looks at every file of a checkpoint, so the page asks less often than for the other figures. */
const REFRESH_MILLIS = 30_000;

/** Returns the checkpoints for one visit of a section. Calls a function when they have changed. */
export function watchCheckpoints(show) {
  let usage;
  let failure;
  let asked = -Infinity;

  async function load(change = () => {}) {
    asked = Infinity;
    try {
      await change();
      usage = await get('checkpoints');
      failure = undefined;
    } catch (error) {
      failure = error;
    }
    asked = Date.now();
    show();
  }

  function remove(name) {
    if (!confirm(`Delete the checkpoint ${name}? This cannot be undone.`)) return;
    load(() => post(`checkpoint/delete?${new URLSearchParams({name, unless_open: 'true'})}`, {}));
  }

  const row = ({name, own_bytes: own, temporary, unfinished}) => [
    h('span', {}, h('code', {class: 'value'}, name), unfinished && ' (unfinished)'),
    bytes(own),
    temporary
      ? 'read by a command'
      : h('button', {type: 'button', class: 'small', 'data-key': name, onclick: () => remove(name)}, 'Delete')
  ];

  return {
    update() {
      if (live.node.directory !== undefined && Date.now() - asked >= REFRESH_MILLIS) load();
    },
    bytes: () => usage?.bytes,
    panel: () =>
      (failure !== undefined || usage?.checkpoints.length > 0) &&
      panel(
        'Checkpoints',
        {class: 'checkpoints'},
        usage && table(['Name', ['Deleting frees', 'number'], 'Action'], usage.checkpoints.map(row)),
        failure && problem(failure)
      )
  };
}
