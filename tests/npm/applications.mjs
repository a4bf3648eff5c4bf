// A queue, a rate limiter and locks of npm whose rules are Lua scripts. The queue is at one node, its workers at the other.
import assert from 'node:assert/strict';
import Bull from 'bull';
import Redis from 'ioredis';
import { RateLimiterRedis } from 'rate-limiter-flexible';
import { Mutex, Semaphore } from 'redis-semaphore';
import { a, b, eventually, run, times } from './steps.mjs';

const at = (address) => {
  const [host, port] = address.split(':');
  return { host, port: Number(port), maxRetriesPerRequest: null };
};
const on_a = new Redis(at(a));
const on_b = new Redis(at(b));
const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// The most of 20 tasks that were at work at the same moment. The first ones stay until all places are taken.
async function most_at_once(places, lock) {
  let inside = 0;
  let most = 0;
  await Promise.all(times(20, async () => {
    const mine = lock();
    await mine.acquire();
    most = Math.max(most, ++inside);
    await eventually('all places are taken', () => most >= places);
    await pause(2);
    --inside;
    await mine.release();
  }));
  return most;
}
const patience = { lockTimeout: 30_000, acquireTimeout: 30_000, retryInterval: 5 };

await run({
  async bull() {
    const queue = new Bull('mail', { redis: at(a) });
    const workers = new Bull('mail', { redis: at(b) });
    const done = [];
    workers.process(4, async ({ data, attemptsMade }) => {
      if (attemptsMade < (data.failures ?? 0)) throw new Error('the server is closed');
      done.push(data.number);
    });
    await queue.addBulk(times(100, (number) => ({ data: { number } })));
    await queue.add({ number: 100 }, { delay: 300 });
    await queue.add({ number: 101, failures: 2 }, { attempts: 3, backoff: 20 });
    await eventually('all are done', async () => (await queue.getJobCounts()).completed === 102);
    assert.deepEqual(done.sort((x, y) => x - y), times(102, (number) => number));
    await workers.close();
    await queue.close();
  },
  async rate_limiter_flexible() {
    const limits = { points: 20, duration: 600 };
    const here = new RateLimiterRedis({ storeClient: on_a, ...limits });
    const there = new RateLimiterRedis({ storeClient: on_b, ...limits });
    const answers = await Promise.allSettled(times(60, () => here.consume('eve')));
    assert.equal(answers.filter(({ status }) => status === 'fulfilled').length, 20);
    await eventually('b has counted them', async () => (await there.get('eve'))?.consumedPoints === 60);
    await assert.rejects(async () => {
      await there.consume('eve').catch(() => { throw new Error('refused'); });
    }, /refused/);
  },
  async redis_semaphore() {
    assert.equal(await most_at_once(1, () => new Mutex(on_a, 'door', patience)), 1);
    assert.equal(await most_at_once(3, () => new Semaphore(on_a, 'seats', 3, patience)), 3);
  },
});
