// The clients of Upstash and Vercel at the --rest ports of two nodes. Keys that begin with "strong" are strong.
import assert from 'node:assert/strict';
import http from 'node:http';
import { Ratelimit } from '@upstash/ratelimit';
import { Redis } from '@upstash/redis';
import { createClient } from '@vercel/kv';
import { a, b, eventually, run, times } from './steps.mjs';

const token = 'app:secret';
const client = (address, options) => new Redis({ url: `http://${address}`, token, ...options });
const steps = {};

for (const prefix of ['ordinary', 'strong']) {
  for (const responseEncoding of [false, 'base64']) {
    steps[`commands on ${prefix} keys, encoding ${responseEncoding}`] = async () => {
      const redis = client(b, { responseEncoding });
      const key = (name) => `${prefix}:${responseEncoding}:${name}`;
      const value = { name: 'Zoë 🐦', lines: 'a\r\nb' };
      assert.equal(await redis.set(key('user'), value, { ex: 100 }), 'OK');
      await redis.hset(key('hash'), { ok: 'OK', n: 15, yes: true });
      assert.deepEqual(await Promise.all([redis.get(key('user')), redis.hgetall(key('hash')), redis.hmget(key('hash'), 'ok')]),
        [value, { ok: 'OK', n: 15, yes: true }, { ok: 'OK' }]);
      assert.deepEqual(await redis.multi().set(key('n'), 1).incr(key('n')).exec(), ['OK', 2]);
      const results = await redis.pipeline().lpop(key('n')).incr(key('n')).exec({ keepErrors: true });
      assert.match(results[0].error, /^WRONGTYPE/);
      assert.equal(results[1].result, 3);
      const script = redis.createScript("return {redis.call('SET', KEYS[1], ARGV[1]), {redis.call('GET', KEYS[1])}}");
      assert.deepEqual(await script.exec([key('script')], ['text']), ['OK', ['text']]);
      await redis.json.set(key('document'), '$', { list: [1] });
      assert.deepEqual(await redis.json.arrappend(key('document'), '$.list', 2), [2]);
    };
  }

  steps[`@vercel/kv on ${prefix} keys`] = async () => {
    const kv = createClient({ url: `http://${b}`, token });
    await Promise.all(times(30, (i) => kv.set(`${prefix}:kv:${i}`, { i })));
    const keys = new Set();
    for await (const key of kv.scanIterator({ match: `${prefix}:kv:*` })) keys.add(key);
    assert.equal(keys.size, 30);
    assert.deepEqual(await kv.multi().del(`${prefix}:kv:0`).get(`${prefix}:kv:1`).exec(), [1, { i: 1 }]);
  };

  // Ordinary keys give an exact limit only at one node.
  steps[`@upstash/ratelimit on ${prefix} keys`] = async () => {
    const limiters = [Ratelimit.fixedWindow(10, '1000 d'), Ratelimit.slidingWindow(10, '1000 d'), Ratelimit.tokenBucket(10, '1000 d', 10)];
    for (const [id, limiter] of limiters.entries()) {
      const limits = [a, prefix === 'strong' ? b : a].map((address) =>
        new Ratelimit({ redis: client(address), limiter, prefix, ephemeralCache: false }));
      const answers = await Promise.all(times(30, (i) => limits[i % 2].limit(`user${id}`)));
      assert.equal(answers.filter(({ success }) => success).length, 10);
      assert.equal((await limits[1].getRemaining(`user${id}`)).remaining, 0);
      await limits[1].resetUsedTokens(`user${id}`);
      assert.equal((await limits[0].limit(`user${id}`)).remaining, 9);
    }
  };
}

await run({
  ...steps,

  async 'a client reads its writes at another node'() {
    const [writer, reader] = [client(a), client(b)];
    for (let i = 0; i < 50; i++) {
      await writer.set('moving', i);
      reader.readYourWritesSyncToken = writer.readYourWritesSyncToken;
      assert.equal(await reader.get('moving'), i);
    }
  },

  async 'a node that lacks writes fails a rate limit before its timeout allows the request'() {
    const redis = client(b);
    redis.readYourWritesSyncToken = process.env.FOREIGN_SYNC_TOKEN;
    const limiter = Ratelimit.fixedWindow(1, '1000 d');
    await assert.rejects(new Ratelimit({ redis, limiter, prefix: 'strong' }).limit('behind'), /BEHIND/);
  },

  async 'subscriptions at another node'() {
    const heard = [];
    const [channel, pattern] = [client(b).subscribe('room/1'), client(b).psubscribe('room*')];
    channel.on('message', ({ message }) => heard.push(message));
    pattern.on('pmessage', ({ message }) => heard.push(message));
    await eventually('both hear a message', async () => {
      await client(a).publish('room/1', { text: 'a\nb' });
      return heard.length >= 2 && (await client(b).exec(['PUBSUB', 'NUMPAT'])) === 1;
    });
    heard.forEach((message) => assert.deepEqual(message, { text: 'a\nb' }));
    await Promise.all([channel.unsubscribe(), pattern.unsubscribe()]);
    await eventually('the subscriptions end', async () => (await client(b).publish('room/1', 'x')) === 0);
  },

  async 'a wrong token is an error'() {
    await assert.rejects(client(a, { token: 'app:wrong' }).get('k'), /WRONGPASS/);
  },

  async 'a request whose answer is lost runs twice, unless retries are off'() {
    let loses;
    const proxy = http.createServer((request, response) => request.pipe(
      http.request(`http://${a}${request.url}`, { method: 'POST', headers: request.headers }, (answer) => {
        if (loses) response.destroy();
        else answer.pipe(response);
        loses = false;
      })));
    await new Promise((done) => proxy.listen(0, '127.0.0.1', done));
    const address = `127.0.0.1:${proxy.address().port}`;
    loses = true;
    assert.equal(await client(address).incr('strong:twice'), 2);
    loses = true;
    await assert.rejects(client(address, { retry: false }).incr('strong:once'));
    assert.equal(await client(a).get('strong:once'), 1);
  },
});
