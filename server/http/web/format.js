// Numbers, times and users' bytes as text.

export const count = (number) => number.toLocaleString('en');
export const plural = (number, one) => `${count(number)} ${one}${number === 1 ? '' : 's'}`;
export const rounded = (number) => number.toLocaleString('en', { maximumSignificantDigits: 3, notation: 'compact' });
export const percent = (share) => `${rounded(share * 100)} %`;
export const listed = (words) => new Intl.ListFormat('en-GB').format(words);
export const dateAndTime = (time) => new Date(time).toLocaleString('sv');  // 2030-01-31 12:00:00, in the zone of the browser

export function size(bytes) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  const at = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), units.length - 1);
  const number = bytes / 1024 ** at;
  return `${number >= 100 ? Math.round(number) : rounded(number)} ${units[at]}`;
}

export function duration(seconds) {
  if (seconds <= 0) return '0 s';
  if (seconds < 1e-3) return `${rounded(seconds * 1e6)} µs`;
  if (seconds < 1) return `${rounded(seconds * 1e3)} ms`;
  if (seconds < 120) return `${Number(seconds.toFixed(seconds < 10 ? 1 : 0))} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}

// The node sends users' bytes as a text, or as {"b64": …} if they are not UTF-8.
export const bytesOf = (value) =>
  typeof value === 'string' ? new TextEncoder().encode(value) : Uint8Array.from(atob(value.b64), (one) => one.charCodeAt(0));

const hex = (number) => number.toString(16).padStart(2, '0');
export const forUrl = (value) => Array.from(bytesOf(value), (byte) => `%${hex(byte)}`).join('');

// Escapes control characters, also those that would reverse the direction of the text around them.
export function readable(value) {
  if (value === '') return '""';
  if (typeof value !== 'string') return atob(value.b64).replace(/[^ -~]/g, (one) => `\\x${hex(one.charCodeAt(0))}`);
  return value.replace(/[\p{Cc}\p{Bidi_Control}]/gu, (one) => `\\${one < '\x80' ? 'x' : 'u'}${hex(one.charCodeAt(0))}`);
}
