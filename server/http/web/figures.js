// The row of large numbers.
import { greatestLag } from './cluster.js';
import { find, make, show, small } from './dom.js';
import { count, duration, plural, size } from './format.js';

function leaderOf({ leader, voters }) {
  const reached = voters.filter((voter) => voter.connected).length;
  return ['Leader of strong keys', leader ?? 'none heard', `${reached} of ${plural(voters.length, 'voter')} reached`];
}

export function showFigures(health, { members }) {
  const lag = greatestLag(members);
  const reached = members.filter((member) => member.connected).length;
  const scope = health.shard ? `in shard ${health.shard}` : '';
  const figures = [
    ['Members reached', `${reached} of ${members.length}`, scope],
    ...(health.strong ? [leaderOf(health.strong)] : []),
    ['Greatest lag', lag === null ? 'unknown' : duration(lag), lag !== null && reached < members.length ? 'of those reached' : scope],
    ['Keys', health.keys === null ? 'unknown' : count(health.keys), scope],
    ['Memory', size(health.load.resident_bytes), `--memory is ${size(health.load.memory_limit_bytes)}`],
    ['Free disk', size(health.load.disk_free_bytes), `of ${size(health.load.disk_total_bytes)}`],
    ['Last backup', health.backup_age_seconds === null ? 'none known' : `${duration(health.backup_age_seconds)} ago`, 'of any member'],
  ];
  show(find('#figures dl'), figures.map(([title, value, note]) => make('div', {}, make('dt', {}, title), make('dd', {}, value, small(note)))));
}
