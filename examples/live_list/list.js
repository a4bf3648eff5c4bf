// A shared list that works offline. Open index.html#url=http://127.0.0.1:8079&token=ann:PASSWORD
//
// An item is a key "list:USER:ID". Each user writes only its own keys, so offline edits never conflict.
// IndexedDB has a copy of the list with its cursor, and an outbox of commands that no node has confirmed yet.
const settings = new URLSearchParams(location.hash.slice(1));
const url = settings.get('url');
const token = settings.get('token') ?? '';
const user = token.split(':')[0];
const $ = (selector) => document.querySelector(selector);

const result = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});
const opening = indexedDB.open(`list of ${user}`);
opening.onupgradeneeded = () => {
  opening.result.createObjectStore('state');
  opening.result.createObjectStore('outbox', { keyPath: 'id', autoIncrement: true });
};
const database = await result(opening);
const store = (name) => database.transaction(name, 'readwrite').objectStore(name);

let copy = (await result(store('state').get('copy'))) ?? { items: new Map(), cursor: 'ALL' };
let isLive = false;

// A change of the feed is [kind, key, type, element, value, expiry].
function apply(items, [kind, key, , , value]) {
  if (kind === 'set') items.set(key, value);
  else items.delete(key);
}
const asChange = ([name, key, value]) => [name.toLowerCase(), key, null, null, value];

async function show() {
  const outbox = await result(store('outbox').getAll());
  const items = new Map(copy.items);
  outbox.forEach(({ command }) => apply(items, asChange(command)));
  const element = (tag, textContent) => Object.assign(document.createElement(tag), { textContent });
  const id = ([key]) => key.split(':').at(-1);
  $('ul').replaceChildren(...[...items].sort((a, b) => id(a).localeCompare(id(b))).map(([key, text]) => {
    const owner = key.split(':')[1];
    const isUnsent = outbox.some(({ command }) => command[1] === key);
    const row = element('li');
    row.append(element('span', text), element('small', isUnsent ? 'not sent yet' : owner));
    if (owner === user) row.append(Object.assign(element('button', 'Remove'), { onclick: () => write('DEL', key) }));
    return row;
  }));
  $('#status').textContent = `${user}: ${isLive ? 'live' : 'offline'}${outbox.length ? `, ${outbox.length} to send` : ''}`;
  $('#status').className = isLive ? 'live' : '';
}

// After `reset` the old copy stays on the screen and on the disk until the new one is complete.
function follow() {
  const feed = new EventSource(`${url}/changes?${new URLSearchParams({ prefix: 'list:', cursor: copy.cursor, _token: token })}`);
  let filling = copy;
  const save = () => (store('state').put(copy, 'copy'), show());
  feed.addEventListener('reset', () => (filling = { items: new Map(), cursor: 'ALL' }));
  feed.addEventListener('synced', () => ((copy = filling), (isLive = true), save(), send()));
  feed.onmessage = (event) => {
    JSON.parse(event.data).filter(([, key]) => typeof key === 'string').forEach((change) => apply(filling.items, change));
    filling.cursor = event.lastEventId;
    if (filling === copy) save();
  };
  // EventSource reconnects by itself, except after a status such as the 502 of a proxy.
  feed.onerror = () => {
    isLive = false;
    show();
    if (feed.readyState === EventSource.CLOSED) setTimeout(follow, 2000);
  };
}

// SET and DEL may be repeated after a lost answer. The sync token makes a DEL wait for its SET at any node.
// The lock keeps two tabs from sending the outbox at once.
const send = () => navigator.locks.request(database.name, async () => {
  const outbox = await result(store('outbox').getAll(null, 100));
  if (outbox.length === 0) return;
  const response = await fetch(`${url}/pipeline`, {
    method: 'POST',
    headers: { Authorization: `Bearer ${token}`, 'Upstash-Sync-Token': (await result(store('state').get('syncToken'))) ?? '' },
    body: JSON.stringify(outbox.map(({ command }) => command)),
    signal: AbortSignal.timeout(10_000),
  });
  const error = [await response.json()].flat().find((reply) => reply.error)?.error;
  $('#problem').textContent = error ?? '';
  if (response.ok) store('state').put(response.headers.get('Upstash-Sync-Token'), 'syncToken');
  if (error) return;
  outbox.forEach(({ command }) => apply(copy.items, asChange(command)));
  store('state').put(copy, 'copy');
  await result(store('outbox').delete(IDBKeyRange.upperBound(outbox.at(-1).id)));
  await show();
}).catch(() => {});  // offline: the next try follows

async function write(...command) {
  await result(store('outbox').add({ command }));
  await show();
  await send();
}

$('form').onsubmit = (event) => {
  event.preventDefault();
  write('SET', `list:${user}:${Date.now()}-${crypto.randomUUID().slice(0, 8)}`, $('input').value);
  $('input').value = '';
};
navigator.serviceWorker.register('offline.js');
if (url && token) {
  show();
  follow();
  setInterval(send, 2000);
} else {
  $('#problem').textContent = 'Add #url=http://127.0.0.1:8079&token=USER:PASSWORD to the address of this page, and reload it.';
}
