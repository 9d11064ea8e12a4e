// Line charts of the last hour. The arrow keys or the pointer select a time, whose values the legend shows.

import {h, svg} from './dom.js';
import {clock} from './format.js';

const WIDTH = 360;
const HEIGHT = 72;
const LEAST_SPAN = 300_000;

/** Returns the least round number that is not below the value: 1, 2 or 5 times a power of ten; for bytes, of 1024. */
function roundUp(value, inBytes) {
  let unit = 1;
  while (inBytes && value / unit > 1000) unit *= 1024;
  const power = unit * 10 ** Math.floor(Math.log10(value / unit));
  return [1, 2, 5, 10].map(step => step * power).find(step => step >= value * 0.999);
}

/** Returns the SVG path of a line, with gaps where values are missing. */
function path(values, x, y) {
  let pen = 'M';
  return values
    .map((value, i) => {
      if (value === null || value === undefined) {
        pen = 'M';
        return '';
      }
      const step = `${pen}${x(i).toFixed(1)} ${y(value).toFixed(1)}`;
      pen = 'L';
      return step;
    })
    .join('');
}

/**
 * Draws a chart.
 *
 * @param lines [{label, values}], at most five
 * @param format turns a value into text
 */
export function chart(title, times, lines, format) {
  const end = times.at(-1) ?? 0;
  const span = Math.max(LEAST_SPAN, end - (times[0] ?? 0));
  const greatest = Math.max(0, ...lines.flatMap(line => line.values).filter(value => value !== null));
  const top = greatest > 0 ? roundUp(greatest, format(1).includes('B')) : 1;
  const x = i => WIDTH * (1 - (end - times[i]) / span);
  const y = value => HEIGHT - 1 - ((HEIGHT - 3) * value) / top;
  const values = lines.map(() => h('b'));
  const time = h('span', {class: 'time'});
  const cursor = svg('line', {class: 'cursor', y1: 0, y2: HEIGHT, visibility: 'hidden'});

  function show(i) {
    const index = i ?? times.length - 1;
    lines.forEach((line, l) => (values[l].textContent = format(line.values[index])));
    time.textContent = i === undefined ? '' : clock(times[i]);
    cursor.setAttribute('visibility', i === undefined ? 'hidden' : 'visible');
    if (i === undefined) return;
    cursor.setAttribute('x1', x(i));
    cursor.setAttribute('x2', x(i));
  }

  let selected;
  function select(i) {
    selected = i === undefined ? i : Math.max(0, Math.min(times.length - 1, i));
    if (times.length > 0) show(selected);
  }
  function onKey(event) {
    const step = {ArrowLeft: -1, ArrowRight: 1}[event.key];
    if (!step) return;
    event.preventDefault();
    select((selected ?? times.length - 1) + step);
  }
  function onPointer(event) {
    const box = event.currentTarget.getBoundingClientRect();
    const wanted = end - span * (1 - (event.clientX - box.left) / box.width);
    let nearest = times.length - 1;
    while (nearest > 0 && times[nearest] > wanted) nearest--;
    select(nearest);
  }

  show(undefined);
  const picture = svg(
    'svg',
    {viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true'},
    svg('line', {class: 'grid', x1: 0, x2: WIDTH, y1: y(top), y2: y(top)}),
    svg('line', {class: 'grid', x1: 0, x2: WIDTH, y1: y(top / 2), y2: y(top / 2)}),
    svg('line', {class: 'axis', x1: 0, x2: WIDTH, y1: y(0), y2: y(0)}),
    lines.map((line, i) => svg('path', {class: `line line-${i}`, d: path(line.values, x, y)})),
    cursor
  );
  const summary = lines.map((line, i) => `${line.label} ${values[i].textContent}`).join(', ');
  return h(
    'figure',
    {class: 'chart'},
    h('figcaption', {}, h('span', {class: 'title'}, title), time),
    h(
      'ul',
      {class: 'legend'},
      lines.map((line, i) => h('li', {class: `key-${i}`}, line.label, ' ', values[i]))
    ),
    h(
      'div',
      {
        class: 'plot',
        tabindex: 0,
        role: 'img',
        'aria-label': `${title}: ${summary}`,
        'data-key': `chart ${title}`,
        onkeydown: onKey,
        onblur: () => select(undefined),
        onpointermove: onPointer,
        onpointerleave: () => select(undefined)
      },
      picture,
      h('span', {class: 'top'}, greatest > 0 && format(top))
    ),
    h(
      'div',
      {class: 'axis-labels'},
      times.length > 0 && [end - span, end - span / 2, end].map(tick => h('time', {}, clock(tick).slice(-8)))
    )
  );
}
