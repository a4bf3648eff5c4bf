// The slots and members of all shards.
import { greatestLag, labelsOf, unfitness } from './cluster.js';
import { badge, find, make, show, showRows, small, soft } from './dom.js';
import { count, duration, percent } from './format.js';

const slotCount = 16384;

function toneOf({ members }) {
  const ready = members.filter((member) => member.fitness === 'fit').length;
  return ready === 0 ? 'bad' : ready < members.length ? 'warn' : 'good';
}

// The slots are a text such as "0-99,200".
function barsOf(shard) {
  return (shard.slots.match(/\d+(-\d+)?/g) ?? []).map((range) => {
    const [first, last = first] = range.split('-').map(Number);
    return make('rect', { class: toneOf(shard), x: first, width: last - first + 1, height: 1 }, make('title', {}, `${shard.name}: ${range}`));
  });
}

const splitOf = ({ other, step, waits_for }) => small(`split with ${other}, step ${step}${waits_for && `: waits for ${waits_for}`}`);

function memberOf({ name, connected, fitness, leader }) {
  if (fitness === 'fit') return badge('good', `${name} ${leader ? 'leads' : 'serves'}`);
  return connected ? badge('warn', `${name} ${unfitness[fitness][0]}`) : badge('bad', `${name} unreachable or not ready`);
}

function linksOf({ links }) {
  const missing = links.filter(({ state }) => state !== 'up');
  if (missing.length === 0) return links.length ? 'all connected' : '';
  return missing.map(({ ends, state }) => badge(state === 'down' ? 'bad' : '', `${labelsOf(ends).join(' – ')} ${state}`));
}

export function showShards({ shard: own, split }, { shards }) {
  find('#shards').hidden = !own;
  find('#links-title').textContent = own ? `Links in shard ${own}` : 'Links';
  find('#members-title').textContent = own ? `Members of shard ${own}` : 'Members';
  show(find('#slots'), shards.flatMap(barsOf));
  showRows('#shards', shards.map((shard) => {
    const lag = greatestLag(shard.members);
    const keys = shard.members.find((member) => member.ready && Number.isInteger(member.keys))?.keys;
    return [
      [make('b', {}, shard.name), ...(shard.name === own ? [small('of this node'), split && splitOf(split)] : [])],
      [make('code', {}, shard.slots), small(percent(shard.slot_count / slotCount))],
      shard.members.map(memberOf),
      linksOf(shard),
      lag === null ? soft('unknown') : duration(lag),
      keys === undefined ? soft('unknown') : count(keys),
    ];
  }));
}
