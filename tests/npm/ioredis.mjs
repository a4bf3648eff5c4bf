// ioredis 6, which speaks RESP3.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { a, all_bytes, b, eventually, restart, run, times } from './steps.mjs';

const client = (address) => new Redis(`redis://${address}`).on('error', () => {}); // it connects again by itself
const r = client(a);
const blocking = client(a);

async function collect(stream) {
  const found = [];
  for await (const part of stream) found.push(...part);
  return found;
}

await run({
  async pipelines() {
    const pipe = r.pipeline();
    times(1000, (i) => pipe.set(`k${i}`, i).get(`k${i}`).incr('sum'));
    const replies = await pipe.exec();
    assert.deepEqual(replies.filter((_, i) => i % 3 === 1), times(1000, (i) => [null, `${i}`]));
    assert.deepEqual(replies.at(-1), [null, 1000]);
    const [first, second] = await r.pipeline().sadd('set', 'x').incr('set').exec();
    assert.deepEqual(first, [null, 1]);
    assert.match(second[0].message, /^WRONGTYPE/);
  },
  async transactions() {
    assert.deepEqual(await r.multi().set('t', '1').incr('t').exec(), [[null, 'OK'], [null, 2]]);
    await r.watch('t');
    await blocking.incr('t');
    assert.equal(await r.multi().set('t', 'lost').exec(), null);
    assert.equal(await r.get('t'), '3');
  },
  async scan_streams() {
    const pipe = r.pipeline();
    times(2000, (i) => pipe.set(`scan:${i}`, i).hset('h', i, i).sadd('s', i).zadd('z', i, i));
    await pipe.exec();
    const keys = new Set(await collect(r.scanStream({ match: 'scan:*', count: 100 })));
    assert.equal(keys.size, 2000);
    assert.equal(new Set(await collect(r.sscanStream('s'))).size, 2000);
    assert.equal((await collect(r.hscanStream('h'))).length, 4000);
    assert.equal((await collect(r.zscanStream('z'))).length, 4000);
  },
  async publish_to_another_node() {
    const listener = client(b);
    const heard = [];
    listener.on('message', (channel, text) => heard.push([channel, text]));
    listener.on('pmessageBuffer', (pattern, channel, bytes) => heard.push([pattern, bytes]));
    const known = (count) => eventually(`a counts ${count} subscribers`, async () => (await r.pubsub('NUMSUB', 'news'))[1] === count);
    await listener.subscribe('news');
    await known(1);
    times(500, (i) => r.publish('news', i));
    await eventually('all is heard', () => heard.length >= 500);
    assert.deepEqual(heard, times(500, (i) => ['news', `${i}`]));
    heard.length = 0;
    await listener.psubscribe('bytes.*');
    await listener.unsubscribe('news');
    await known(0); // so a knows of the pattern, too
    await r.publish('bytes.all', all_bytes);
    await eventually('bytes are heard', () => heard.length > 0);
    assert.deepEqual(heard, [['bytes.*', all_bytes]]);
    listener.disconnect();
  },
  async blocking_pops() {
    const waits = blocking.blpop('none', 'queue', 20);
    await r.rpush('queue', 'job');
    assert.deepEqual(await waits, ['queue', 'job']);
    assert.equal(await blocking.brpop('queue', 0.1), null);
    const least = blocking.bzpopmin('board', 20);
    await r.zadd('board', 2, 'two', 1, 'one');
    assert.deepEqual(await least, ['board', 'one', '1']);
  },
  async binary_values() {
    await r.set(all_bytes, all_bytes);
    assert.deepEqual(await r.getBuffer(all_bytes), all_bytes);
    await r.hset('bytes', 'field', all_bytes);
    assert.deepEqual(await r.hgetBuffer('bytes', 'field'), all_bytes);
    await r.lpush('list of bytes', all_bytes);
    assert.deepEqual(await r.lrangeBuffer('list of bytes', 0, -1), [all_bytes]);
  },
  async a_restart() {
    const listener = client(a);
    const heard = [];
    listener.on('message', (_, text) => heard.push(text));
    await listener.subscribe('news');
    const restarted = restart();
    let written = 0;
    while (!(await Promise.race([restarted.then(() => true), r.sadd('written', written).then(() => false)]))) ++written;
    await r.sadd('written', written++);
    assert.equal(await r.scard('written'), written);
    await eventually('the subscription is back', async () => (await r.publish('news', 'again')) > 0);
    await eventually('it hears', () => heard.includes('again'));
  },
});
