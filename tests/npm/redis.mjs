// redis 6, which speaks RESP2 or RESP3: the third argument says which.
import assert from 'node:assert/strict';
import { createClient, RESP_TYPES, WatchError } from 'redis';
import { a, all_bytes, b, eventually, restart, run, times } from './steps.mjs';

const RESP = Number(process.argv[4]);

async function client(address) {
  const made = createClient({ url: `redis://${address}`, RESP });
  made.on('error', () => {}); // it connects again by itself
  return made.connect();
}
const r = await client(a);
const other = await client(a);

async function collect(iterator) {
  const found = [];
  for await (const part of iterator) found.push(...part);
  return found;
}

await run({
  async json() {
    const user = { name: 'Zoë', age: 41, on: false, tags: ['a'], home: { name: 'Oslo' } };
    assert.equal(await r.json.set('u', '$', user), 'OK');
    assert.equal(await r.json.set('u', '$', 1, { condition: 'NX' }), null);
    assert.deepEqual(await r.json.get('u'), user);
    assert.deepEqual(await r.json.get('u', { path: '$..name' }), ['Zoë', 'Oslo']);
    assert.equal(await r.json.merge('u', '$', { home: null, city: 'Oslo' }), 'OK');
    assert.equal(await r.json.mSet([{ key: 'v', path: '$', value: { age: 1 } }]), 'OK');
    assert.deepEqual(await r.json.mGet(['u', 'v', 'none'], '$.age'), [[41], [1], null]);
    assert.deepEqual(await r.json.type('u', { path: '$.age' }), ['integer']);
    assert.deepEqual(await r.json.numIncrBy('u', '$.age', 0.5), [41.5]);
    assert.deepEqual(await r.json.numMultBy('u', '$.age', 2), [83]);
    assert.deepEqual(await r.json.toggle('u', '$.on'), [1]);
    assert.deepEqual(await r.json.strAppend('u', '!', { path: '$.name' }), [5]);
    assert.deepEqual(await r.json.strLen('u', { path: '$.name' }), [5]);
    assert.deepEqual(await r.json.objKeys('u'), ['name', 'age', 'on', 'tags', 'city']);
    assert.equal(await r.json.objLen('u'), 5);
    assert.deepEqual(await r.json.arrAppend('u', '$.tags', 'c', { d: 1 }), [3]);
    assert.deepEqual(await r.json.arrInsert('u', '$.tags', 1, 'b'), [4]);
    assert.deepEqual(await r.json.arrIndex('u', '$.tags', 'c'), [2]);
    assert.deepEqual(await r.json.arrPop('u', { path: '$.tags' }), [{ d: 1 }]);
    assert.deepEqual(await r.json.arrTrim('u', '$.tags', 1, 5), [2]);
    assert.deepEqual(await r.json.arrLen('u', { path: '$.tags' }), [2]);
    assert.equal(await r.json.clear('u', { path: '$.tags' }), 1);
    assert.deepEqual([await r.json.del('u'), await r.json.forget('v')], [1, 1]);
  },

  async pipelines() {
    const replies = await Promise.all(times(1000, (i) => [r.set(`k${i}`, i), r.get(`k${i}`), r.incr('sum')]).flat());
    assert.deepEqual(replies.filter((_, i) => i % 3 === 1), times(1000, String));
    assert.equal(replies.at(-1), 1000);
    assert.deepEqual(await r.multi().set('p', 1).get('p').execAsPipeline(), ['OK', '1']);
    await r.sAdd('set', 'x');
    await assert.rejects(r.incr('set'), /WRONGTYPE/);
  },
  async transactions() {
    assert.deepEqual(await r.multi().set('t', 1).incr('t').hSet('th', { a: 1 }).hGetAll('th').exec(), ['OK', 2, 1, { a: '1' }]);
    await r.watch('t');
    await other.incr('t');
    await assert.rejects(r.multi().set('t', 'lost').exec(), WatchError);
    assert.equal(await r.get('t'), '3');
  },
  async types_of_replies() {
    await r.zAdd('z', [{ score: 1.5, value: 'a' }, { score: Infinity, value: 'b' }]);
    assert.deepEqual(await r.zRangeWithScores('z', 0, -1), [{ value: 'a', score: 1.5 }, { value: 'b', score: Infinity }]);
    assert.equal(await r.zScore('z', 'nobody'), null);
    assert.equal(await r.get('nothing'), null);
    assert.equal((await r.sMembers('set')).length, 1);
    assert.equal((await r.configGet('databases')).databases, '16');
  },
  async scan_streams() {
    await Promise.all(times(2000, (i) => [r.set(`scan:${i}`, i), r.hSet('h', `${i}`, i), r.sAdd('s', `${i}`)]).flat());
    const keys = new Set(await collect(r.scanIterator({ MATCH: 'scan:*', COUNT: 100 })));
    assert.equal(keys.size, 2000);
    assert.equal(new Set(await collect(r.sScanIterator('s'))).size, 2000);
    assert.equal((await collect(r.hScanIterator('h'))).length, 2000);
  },
  async publish_to_another_node() {
    const listener = await client(b);
    const heard = [];
    await listener.subscribe('news', (text, channel) => heard.push([channel, text]));
    await eventually('a counts the subscriber', async () => (await r.pubSubNumSub('news')).news === 1);
    await Promise.all(times(500, (i) => r.publish('news', `${i}`)));
    await eventually('all is heard', () => heard.length >= 500);
    assert.deepEqual(heard, times(500, (i) => ['news', `${i}`]));
    heard.length = 0;
    await listener.pSubscribe('bytes.*', (bytes) => heard.push(bytes), true);
    await listener.sSubscribe('shard', (text) => heard.push(text));
    await eventually('a knows of both', async () => (await r.pubSubShardNumSub('shard')).shard === 1); // they arrive in order
    await r.publish('bytes.all', all_bytes);
    await r.sPublish('shard', 'of all');
    await eventually('both are heard', () => heard.length >= 2);
    assert.deepEqual(heard, [all_bytes, 'of all']);
    if (RESP === 3) assert.equal(await listener.get('k7'), '7'); // commands beside subscriptions
    listener.destroy();
  },
  async blocking_pops() {
    const waits = other.blPop(['none', 'queue'], 20);
    await r.rPush('queue', 'job');
    assert.deepEqual({ ...(await waits) }, { key: 'queue', element: 'job' });
    assert.equal(await other.brPop('queue', 0.1), null);
    const moved = other.blMove('queue', 'done', 'LEFT', 'RIGHT', 20);
    await r.rPush('queue', 'another');
    assert.equal(await moved, 'another');
  },
  async binary_values() {
    const bytes = r.withTypeMapping({ [RESP_TYPES.BLOB_STRING]: Buffer });
    await r.set(all_bytes, all_bytes);
    assert.deepEqual(await bytes.get(all_bytes), all_bytes);
    await r.hSet('bytes', 'field', all_bytes);
    assert.deepEqual(await bytes.hGet('bytes', 'field'), all_bytes);
  },
  async a_restart() {
    const listener = await client(a);
    const heard = [];
    await listener.subscribe('news', (text) => heard.push(text));
    const restarted = restart();
    const add = (element) => r.sAdd('written', `${element}`).then(() => false, () => 'again');
    let written = 0;
    for (let said; (said = await Promise.race([restarted.then(() => true), add(written)])) !== true; ) {
      if (!said) ++written; // what was under way when the connection ended is an error, for the application to repeat
    }
    await eventually('the node is back', async () => !(await add(written)));
    assert.equal(await r.sCard('written'), written + 1);
    await eventually('the subscription is back', async () => (await r.publish('news', 'again')) > 0);
    await eventually('it hears', () => heard.includes('again'));
  },
});
