// The members and all their links, as far as /health of one node tells them.

// 'up', 'down', 'cut' or 'unknown'. A connected member reports its links with each heartbeat.
function linkState(one, other) {
  if (one.isSelf) return other.cut ? 'cut' : other.connected ? 'up' : 'down';
  const reports = [one.links?.includes(other.node), other.links?.includes(one.node)].filter((report) => report !== undefined);
  if (reports.length === 0) return 'unknown';
  return reports.every(Boolean) ? 'up' : 'down';
}

function toneOf(member) {
  if (member.connected) return member.fitness === 'fit' ? 'good' : 'warn';
  return member.cut || member.heardBy.length ? 'warn' : 'bad';
}

const linksBetween = (members) =>
  members.flatMap((one, at) => members.slice(at + 1).map((other) => ({ ends: [one, other], state: linkState(one, other) })));
const byName = (one, other) => one.name.localeCompare(other.name, 'en', { numeric: true });

// The members of all shards report their links, lag and keys to this node, as long as it reaches them.
function shardOf(shard) {
  const members = shard.members.toSorted(byName).map((member) => ({ ...member, label: member.name, connected: member.fitness !== 'not_serving' }));
  return { ...shard, members, links: linksBetween(members) };
}

// `members` and `links` are those of this node's shard.
export function clusterOf(health) {
  const self = { name: health.name, node: health.node, zone: health.zone, isSelf: true, connected: true, fitness: health.fitness, lag_seconds: health.lag_seconds, load: health.load };
  // Members of one zone are neighbours, and those of this node's zone come first.
  const zoneRank = ({ zone }) => (zone === health.zone ? '' : `+${zone}`);
  const byZone = (one, other) => zoneRank(one).localeCompare(zoneRank(other)) || byName(one, other);
  const peers = health.peers.toSorted(byZone).map((peer) => ({ ...peer }));
  const members = [self, ...peers];
  for (const member of members) {
    // A node that has lost its directory returns as a new member of the same name.
    member.isReplaced = !member.connected && members.some((other) => other.connected && other.name === member.name);
    member.label = member.isReplaced ? `${member.name} (replaced)` : member.name;
    member.heardBy = peers.filter((peer) => peer.links?.includes(member.node));
    member.isVoter = health.strong?.voters.some((voter) => voter.node === member.node) ?? false;
    member.isLeader = member.isVoter && !member.isReplaced && health.strong.leader === member.name;
    member.tone = toneOf(member);
  }
  const shards = (health.shards ?? []).map(shardOf);
  return { removed: health.removed, peers, members, links: linksBetween(members), shards, otherShards: shards.filter(({ name }) => name !== health.shard) };
}

// For each fitness but 'fit': a badge, and the rest of a sentence about the member.
export const unfitness = {
  behind: ['behind', 'lacks recent writes of other members'],
  cannot_store: ['cannot store', 'cannot store writes: check its disk'],
  certificate_expired: ['expired', 'has a certificate that has expired'],
  silent: ['silent', 'is connected, but does not answer'],
  not_serving: ['not ready', 'is connected, but serves no clients'],
};

export const labelsOf = (members) => members.map((member) => member.label);
export const isBroken = ({ ends, state }) => state === 'down' && ends.every((end) => end.connected);

// null if no member knows its lag.
export function greatestLag(members) {
  const lags = members.map((member) => member.lag_seconds ?? null).filter((lag) => lag !== null);
  return lags.length ? Math.max(...lags) : null;
}
