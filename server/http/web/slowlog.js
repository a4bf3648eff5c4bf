// The table of the slow log.
import { make, showNote, showRows, small } from './dom.js';
import { dateAndTime, duration, readable } from './format.js';

const quoted = (word) => (word.includes(' ') ? `"${word}"` : word);

export function showSlowLog({ threshold_us, entries }) {
  showRows('#slowlog', entries.map((one) => [
    make('code', {}, one.command.map(readable).map(quoted).join(' ')),
    duration(one.duration_us / 1e6),
    make('time', {}, dateAndTime(one.unix_s * 1e3)),
    [one.client, one.client_name && small(readable(one.client_name))],
  ]));
  const which = `Redis commands at this node that took ${duration(threshold_us / 1e6)} or longer`;
  showNote('#slowlog', threshold_us < 0 ? 'It is off: slowlog-log-slower-than is negative.' : `${which}${entries.length ? '' : ': none'}.`);
}
