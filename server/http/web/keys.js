// The key browser: a search, the value of a key, and why it has that value.
import { get } from './api.js';
import { find, make, showRows, soft } from './dom.js';
import { duration, forUrl, plural, readable } from './format.js';
import { valueParts } from './value.js';

const keysAtATime = 100;
const secondsAtATime = 3;

let search = null;  // the latest one; answers to earlier ones are dropped
let question = null;  // the same for `explain`
let shard = null;
let mayExplain = false;

// A click on the button explains the key.
export const keyButton = (db, key) => make('button', { type: 'button', class: 'link', 'data-query': `db=${db}&key=${forUrl(key)}` }, readable(key));

const whyParts = (why) =>
  [make('h3', {}, 'Why ', make('code', {}, readable(why.key)), ' has its value'), make('ul', {}, ...why.sentences.map((one) => make('li', {}, one)))];

async function explain(query) {
  question = query;
  const ask = (path, partsOf) => get(`${path}?${query}`).then(partsOf).catch((error) => [make('p', {}, error.message)]);
  const [value, why] = await Promise.all([ask('/value', valueParts), mayExplain ? ask('/why', whyParts) : []]);
  if (question !== query) return;
  find('#value').replaceChildren(...value);
  find('#why').replaceChildren(...why);
  find('#value').scrollIntoView({ block: 'nearest' });
}

function showFound({ db, keys, cursor }, problem) {
  const rows = [...keys].sort(([one], [other]) => one.localeCompare(other, 'en', { numeric: true }))
    .map(([, { key, type, ttl_ms }]) => [keyButton(db, key), type, ttl_ms === null ? soft('none') : duration(ttl_ms / 1e3)]);
  showRows('#keys', rows);
  find('#keys').hidden = rows.length === 0;
  find('#found').textContent = problem ?? `${plural(rows.length, 'key')}${shard ? ` in shard ${shard}` : ''}${cursor === '0' ? '' : ' so far'}.`;
  find('#more').hidden = cursor === '0';
}

// The node scans for a few milliseconds at a time, and the page asks again.
async function searchFurther() {
  const mine = search;
  const enough = mine.keys.size + keysAtATime;
  const end = Date.now() + secondsAtATime * 1e3;
  find('#found').textContent = 'Searching …';
  find('#more').hidden = true;
  let problem;
  try {
    do {
      const page = await get(`/keys?db=${mine.db}&match=${forUrl(mine.pattern)}&cursor=${mine.cursor ?? 0}`);
      for (const one of page.keys) mine.keys.set(typeof one.key === 'string' ? `+${one.key}` : `~${one.key.b64}`, one);
      mine.cursor = page.cursor;
    } while (mine === search && mine.cursor !== '0' && mine.keys.size < enough && Date.now() < end);
  } catch (error) {
    problem = error.message;
  }
  if (mine === search) showFound(mine, problem);
}

export function configureKeys(user, shardName) {
  shard = shardName;
  mayExplain = user.why;
  find('#search').elements.find.disabled = !user.keys;
  find('#search').elements.explain.disabled = !user.why;
}

export function listenForKeys() {
  find('#search').addEventListener('submit', (event) => {
    event.preventDefault();
    const { key: { value: text }, db: { valueAsNumber: db } } = event.target.elements;
    if (event.submitter?.name === 'explain') return explain(`db=${db}&key=${forUrl(text)}`);
    search = { db, pattern: /[*?[\\]/.test(text) ? text : `*${text}*`.replace('**', '*'), keys: new Map() };
    return searchFurther();
  });
  find('#more').addEventListener('click', searchFurther);
  document.addEventListener('click', ({ target }) => { if (target.dataset?.query) explain(target.dataset.query); });
}
