// The value of a key, in the form of its type. `value` of /value is the reply of the command that reads the type.
import { make, small } from './dom.js';
import { bytesOf, count, plural, readable } from './format.js';

const code = (bytes) => make('code', {}, readable(bytes));
const pairs = (flat) => flat.flatMap((one, at) => (at % 2 ? [] : [[one, flat[at + 1]]]));
const byText = (one, other) => readable(one).localeCompare(readable(other), 'en', { numeric: true });
// Lines stay lines; other control characters are escaped.
const lines = (bytes) => make('pre', {}, typeof bytes === 'string' ? bytes.split('\n').map((line) => line && readable(line)).join('\n') : readable(bytes));

function table(headings, rows, size, unit, part = '') {
  const row = (tag, cells) => make('tr', {}, ...cells.map((cell) => make(tag, {}, ...[cell].flat())));
  return [
    small(rows.length < size ? `${part}${count(rows.length)} of ${plural(size, unit)}` : plural(size, unit)),
    make('table', { class: 'compact' }, make('thead', {}, row('th', headings)), make('tbody', {}, ...rows.map((cells) => row('td', cells)))),
  ];
}

const members = (all, size) => table(['Member'], all.toSorted(byText).map((one) => [code(one)]), size, 'member');
const flag = (value) => [make('p', {}, value ? 'on' : 'off')];
const fields = (flat) => pairs(flat).map(([name, value]) => make('div', {}, code(name), ': ', code(value)));

const forms = {
  none: () => [make('p', {}, 'This key does not exist.')],
  string: (value, size) => [small(`${bytesOf(value).length < size ? 'the beginning of ' : ''}${plural(size, 'byte')}`), lines(value)],
  hash: ([, flat], size) => table(['Field', 'Value'], pairs(flat).sort(([one], [other]) => byText(one, other)).map((pair) => pair.map(code)), size, 'field'),
  set: ([, all], size) => members(all, size),
  rwset: members,
  zset: (flat, size) => table(['Rank', 'Member', 'Score'], pairs(flat).map(([name, score], at) => [`${at}`, code(name), score]), size, 'member', 'the first '),
  list: (all, size) => table(['Index', 'Element'], all.map((one, at) => [`${at}`, code(one)]), size, 'element', 'the first '),
  stream: (all, size) => table(['ID', 'Fields'], all.map(([id, flat]) => [code(id), fields(flat)]), size, 'message', 'the latest '),
  hyperloglog: (value) => [make('p', {}, `about ${plural(value, 'distinct element')}`)],
  json: (value) => [lines(value)],
  mvreg: (all) => table(['Value'], all.map((one) => [code(one)]), all.length, 'value'),
  flag,
  dwflag: flag,
};

export const valueParts = ({ key, type, value, size }) =>
  [make('h3', {}, code(key), type === 'none' ? '' : ` (${type})`), ...forms[type](value, size)];
