// The table of the conflict journal.
import { make, showNote, showRows, small } from './dom.js';
import { bytesOf, count, dateAndTime, plural, readable } from './format.js';
import { keyButton } from './keys.js';

const rules = {
  overwritten: 'Concurrent writes: the last writer wins',
  'hidden increments': 'Text hides concurrent increments',
  saturated: 'The sum is out of range',
  'hidden type': 'The type that was created last is read',
  'same id': 'Two entries have one ID: both are read',
};

function placeOf(conflict) {
  const parts = ['field', 'member', 'entry'].filter((part) => part in conflict).map((part) => `${part} ${readable(conflict[part])}`);
  return [keyButton(conflict.db, conflict.key), small([conflict.type, ...parts, conflict.db > 0 && `database ${conflict.db}`].filter(Boolean).join(', '))];
}

// The journal has only the first bytes of a value.
function sideOf({ value, bytes, node, time }) {
  const isCut = bytesOf(value).length < bytes;
  return [make('code', {}, readable(value) + (isCut ? '…' : '')),
    small([node && `by ${node}`, time && dateAndTime(time), isCut && plural(bytes, 'byte')].filter(Boolean).join(', '))];
}

export function showConflicts({ conflicts, kept, dropped }) {
  showRows('#conflicts', conflicts.map((one) => [placeOf(one), sideOf(one.won), sideOf(one.lost), rules[one.kind] ?? one.kind]));
  showNote('#conflicts', kept + dropped === 0 ? 'This node has seen none.'
    : `The latest ${count(conflicts.length)} of ${count(kept + dropped)}. "kvctl lost KEY" prints a whole value that lost, until the key is written again.`);
}
