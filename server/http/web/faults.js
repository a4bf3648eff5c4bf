// The table of the faults.
import { badge, make, showNote, showRows } from './dom.js';
import { dateAndTime, duration } from './format.js';

export function showFaults(faults) {
  showRows('#faults', faults.map(({ text, began_ms, ended_ms }) => [
    make('p', {}, text),
    make('time', {}, dateAndTime(began_ms)),
    make('time', {}, ended_ms === null ? badge('warn', 'not over') : duration((ended_ms - began_ms) / 1e3)),
  ]));
  showNote('#faults', faults.length ? 'Those that this node has seen since its start.' : 'This node has seen none since its start.');
}
