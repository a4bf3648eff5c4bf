// The tables of the members and of their resources.
import { labelsOf, unfitness } from './cluster.js';
import { digestOf } from './digests.js';
import { badge, make, showNote, showRows, small, soft } from './dom.js';
import { count, dateAndTime, duration, listed, percent, plural, size } from './format.js';

function stateOf(member) {
  const role = member.isLeader ? badge('', 'leader') : member.isVoter && badge('', 'voter');
  if (member.connected) return [badge(member.tone, unfitness[member.fitness]?.[0] ?? 'serves'), role];
  const heard = member.heardBy.length ? `connected to ${listed(labelsOf(member.heardBy))}`
    : member.last_heard_ms === null ? 'never heard' : `last heard ${duration(Math.round(member.last_heard_ms / 1e3))} ago`;
  return [badge(member.tone, member.cut ? 'cut on purpose' : 'unreachable'), role, small(heard)];
}

function zoneOf({ zone, compressed, bytes_before_compression: before, bytes_after_compression: after }) {
  return Boolean(zone) && small(`zone ${zone}${compressed ? `, ${size(before)} sent as ${size(after)}` : ''}`);
}

function missingLinksOf(member, links) {
  const others = (...states) => labelsOf(links.filter(({ ends, state }) => ends.includes(member) && states.includes(state))
    .map(({ ends }) => ends.find((end) => end !== member)));
  const unknown = others('unknown');
  return [others('down', 'cut').join(', '), unknown.length > 0 && small(`unknown: ${unknown.join(', ')}`)];
}

function lagOf(member) {
  if (member.lag_seconds === null) return soft('unknown');
  return [duration(member.lag_seconds), member.behind_ops > 0 && small(plural(member.behind_ops, 'operation'))];
}

function roundTripAndClock(member) {
  if (member.isSelf || !member.connected) return ['', ''];
  return [member.round_trip_us === null ? '' : duration(member.round_trip_us / 1e6), `${member.clock_skew_ms > 0 ? '+' : ''}${count(member.clock_skew_ms)} ms`];
}

function resourcesOf({ load }) {
  if (!load) return [soft('unknown'), soft('unknown'), soft('unknown')];
  return [percent(load.cpu_cores), size(load.resident_bytes), `${size(load.disk_free_bytes)} of ${size(load.disk_total_bytes)}`];
}

export function showMembers({ members, links, removed }) {
  showRows('#resources', members.map((member) => [make('b', {}, member.label), ...resourcesOf(member)]));
  showNote('#members', removed.map(({ name, at }) => `${name} was removed at ${dateAndTime(at)}.`).join(' '));
  showRows('#members', members.map((member) => [
    [make('b', {}, member.label), small(member.isSelf ? 'this node' : member.address), zoneOf(member)],
    stateOf(member), missingLinksOf(member, links), lagOf(member), ...roundTripAndClock(member), digestOf(member),
  ]));
}
