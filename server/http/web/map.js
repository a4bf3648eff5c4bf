// The picture of all members and links.
import { labelsOf } from './cluster.js';
import { find, make, show } from './dom.js';

const words = { up: 'connected', down: 'down', cut: 'cut on purpose', unknown: 'unknown' };

// Shortens a name to the part in which it differs from the other names: "starling-0" becomes "…arling-0".
function short(name, names) {
  if (name.length <= 9) return name;
  let shared = 0;
  while (shared < name.length && names.some((other) => other !== name && other.startsWith(name.slice(0, shared + 1)))) shared += 1;
  const begin = shared < 8 ? 0 : Math.min(shared - 4, name.length - 8);
  return (begin > 0 ? '…' : '') + name.slice(begin, begin + 8) + (begin + 8 < name.length ? '…' : '');
}

// The members stand on an ellipse, with this node at the top, or at the left of a single other one.
function placeOf(at, total) {
  if (total <= 2) return { x: total === 1 ? 200 : 90 + 220 * at, y: 140 };
  const angle = 2 * Math.PI * at / total;
  return total === 3 ? { x: 200 - 135 * Math.sin(angle), y: 165 - 105 * Math.cos(angle) }
    : { x: 200 - 145 * Math.sin(angle), y: 145 - 88 * Math.cos(angle) };
}

export function showMap({ members, links }) {
  const names = members.map((member) => member.name);
  const zones = members.map((member) => member.zone);
  const places = new Map(members.map((member, at) => [member, placeOf(at, members.length)]));
  const radius = members.length > 8 ? 10 : 17;
  const describe = ({ ends, state }) => `${labelsOf(ends).join(' – ')}: ${words[state]}`;
  const lines = links.map((link) => {
    const [from, to] = link.ends.map((end) => places.get(end));
    return make('line', { class: link.state, x1: from.x, y1: from.y, x2: to.x, y2: to.y }, make('title', {}, describe(link)));
  });
  const nodes = members.flatMap((member) => {
    const { x, y } = places.get(member);
    const [nameY, roleY] = y < 130 ? [y - radius - 8, y - radius - 25] : [y + radius + 19, y + radius + 35];
    const roles = [member.zone && short(member.zone, zones), member.isSelf && 'this node', member.isLeader && 'leader', member.isReplaced && 'replaced'].filter(Boolean);
    return [
      make('circle', { class: member.tone + (member.isSelf ? ' self' : ''), cx: x, cy: y, r: radius }, make('title', {}, member.label)),
      make('text', { class: 'name', x, y: nameY }, short(member.name, names)),
      make('text', { class: 'role', x, y: roleY }, roles.join(', ')),
    ];
  });
  show(find('#map'), [...lines, ...nodes]);
  find('#map').setAttribute('aria-label', links.map(describe).join(', ') || 'No other members');
}
