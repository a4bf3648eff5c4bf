// The comparison of the members' data.
import { get } from './api.js';
import { find, make } from './dom.js';

let digests = {};  // of the last comparison, by node id, because a replaced member shares its name with its successor
let knownLinks = null;

// Draws the first bits of a digest, so that people see at once whether two are equal.
export function digestOf(member) {
  const digest = digests[member.node];
  if (!digest) return '';
  const hue = parseInt(digest.slice(0, 4), 16) % 360;
  const picture = make('svg', { viewBox: '0 0 5 5', 'aria-hidden': 'true' });
  for (let y = 0; y < 5; y += 1) {
    for (let x = 0; x < 5; x += 1) {
      const bit = y * 3 + Math.min(x, 4 - x);
      if (parseInt(digest[4 + (bit >> 2)], 16) >> (bit & 3) & 1) {
        picture.append(make('rect', { x, y, width: 1.02, height: 1.02, fill: `hsl(${hue} 60% 48%)` }));
      }
    }
  }
  return make('code', { class: 'digest', title: digest }, picture, digest.slice(0, 8));
}

// Equal digests from before a partition would reassure wrongly.
export function dropOutdatedDigests({ links }) {
  const now = links.map(({ ends, state }) => [...ends.map((end) => end.node), state]).join();
  if (now === knownLinks) return;
  knownLinks = now;
  digests = {};
  find('#compared').textContent = 'Each member computes a digest of all its data. This needs a pause in the writes.';
}

// Digests can be compared only between members that had the same writes.
function verdict(status) {
  if (!status.digest) return ['This node has no digest.', ...status.reasons].join(' ');
  const namesOf = (pick) => status.members.filter(pick).map((member) => member.name).join(', ');
  const different = namesOf((member) => member.version_equal && !member.converged);
  const equal = namesOf((member) => member.converged);
  const moving = namesOf((member) => member.digest && !member.version_equal);
  const silent = namesOf((member) => !member.digest);
  return [
    different && `The data differs at ${different}, although the writes are the same: run kvctl verify.`,
    !different && !moving && (equal ? 'All that answered have the same data.' : 'There is no other digest to compare with.'),
    moving && equal && `The data is the same at ${equal}.`,
    moving && `Writes were on their way, so ${moving} could not be compared: try again when writes pause.`,
    silent && `No answer from ${silent}.`,
  ].filter(Boolean).join(' ');
}

export async function compare() {
  const button = find('#compare');
  button.disabled = true;
  find('#compared').textContent = 'The members read all their data …';
  try {
    const status = await get('/digests', 3600);
    digests = { [status.node]: status.digest };
    for (const member of status.members) if (member.version_equal) digests[member.node] = member.digest;
    find('#compared').textContent = `At ${new Date().toLocaleTimeString('en-GB')}: ${verdict(status)}`;
  } catch (error) {
    find('#compared').textContent = error.message;
  }
  button.disabled = false;
  button.focus();
}
