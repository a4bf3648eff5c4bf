// The box at the top: the state of the cluster in words. It says only what this node knows.
import { isBroken, labelsOf, unfitness } from './cluster.js';
import { find, make, show } from './dom.js';
import { duration, listed, plural } from './format.js';

const highLagSeconds = 5;

export function say(tone, headline, ...lines) {
  find('#state').className = tone;
  show(find('#state'), [make('p', {}, make('strong', {}, headline)), ...lines.map((line) => make('p', {}, line))]);
}

// Each of the following functions returns findings: lists of a headline and further sentences.

function unreachableMembers({ peers }) {
  const away = peers.filter((peer) => !peer.connected);
  const about = (peer) => {
    if (peer.heardBy.length) return `${peer.label} is connected to ${listed(labelsOf(peer.heardBy))}, so writes can take that way.`;
    const cause = peer.cut ? `The link to ${peer.label} is cut on purpose.` : `${peer.label} is down or partitioned.`;
    const unconfirmed = peer.last_heard_ms === null ? 'It has been unreachable since this node started.'
      : peer.behind_ops > 0 ? `It has not confirmed ${plural(peer.behind_ops, 'operation')} of this side.` : '';
    return `${cause} It may have writes that no other member has: they arrive only if it returns with its data. ${unconfirmed}`;
  };
  return away.length ? [[`This node does not reach ${listed(labelsOf(away))}.`, ...away.map(about)]] : [];
}

function brokenLinks({ links }) {
  return links.filter(isBroken).map(({ ends }) =>
    [`${listed(labelsOf(ends))} are not connected to each other.`, 'This node reaches both, so their writes can pass through it.']);
}

const lagging = (members) => members.filter((one) => one.lag_seconds >= highLagSeconds).map((one) => [`${one.label} is ${duration(one.lag_seconds)} behind.`]);

const unfit = (members, scope = '') =>
  members.filter((one) => one.connected && one.fitness !== 'fit').map((one) => [`${one.label}${scope} ${unfitness[one.fitness][1]}.`]);

function troubledMembers({ members, peers }) {
  return [...unfit(peers), ...lagging(members)];
}

function troubledShards({ otherShards }) {
  return otherShards.flatMap(({ name, members, links }) => [
    ...members.filter((one) => !one.connected).map((one) => [`${one.name} of shard ${name} serves no clients, or this node does not reach it.`]),
    ...unfit(members, ` of shard ${name}`),
    ...links.filter(isBroken).map(({ ends }) => [`${listed(labelsOf(ends))} of shard ${name} are not connected to each other.`]),
    ...lagging(members),
  ]);
}

function otherProblems({ problems }) {
  const texts = problems.filter(({ code }) => code !== 'member_unreachable').map(({ text }) => text);
  return texts.map((text) => ['This node reports a problem:', text]);
}

function allIsWell(health, { peers, members, links, otherShards }) {
  const scope = health.shard ? ` of shard ${health.shard}` : '';
  const others = otherShards.length ? ['All members of the other shards serve clients.'] : [];
  if (peers.length === 0) return [`This node serves clients. It is the only member${scope}.`, ...others];
  if (links.some(({ state }) => state === 'unknown')) {
    return [`This node reaches all members${scope}.`, 'Some of them do not report their links, as before version 0.3.0.', ...others];
  }
  const isBehind = members.some((one) => one.behind_ops + one.ahead_ops > 0);
  return [`All members${scope} are connected${isBehind ? '; the latest writes are on their way' : ' and have the same writes'}.`, ...others];
}

// `cluster` is null while the node starts.
export function showState(health, cluster) {
  if (!health.ready) return say('bad', 'This node does not serve clients now.', ...health.reasons);
  const findings = [unreachableMembers(cluster), brokenLinks(cluster), troubledMembers(cluster), troubledShards(cluster), otherProblems(health)];
  const [first, ...others] = findings.flat();
  return first ? say('warn', ...first, ...others.map((sentences) => sentences.join(' '))) : say('good', ...allIsWell(health, cluster));
}

// `lastAnswer` is a Date, or null if the page has nothing to show.
export function showFailure(error, lastAnswer) {
  if (error.status === 401) return say('bad', 'This node requires a login.', 'Reload the page to log in.');
  if (error.status === 403) {
    return say('bad', 'This node requires a client certificate.',
      'Run "kvctl cert sign --browser NAME" where the CA of the cluster is. Import the file browser.p12 in the certificate settings of this browser.',
      'Then restart the browser, and choose that certificate when it asks.');
  }
  return say('bad', 'This node does not answer.', `${error.message}. The page keeps asking.`,
    ...(lastAnswer ? [`The figures below are those of ${lastAnswer.toLocaleTimeString('en-GB')}.`] : []));
}
