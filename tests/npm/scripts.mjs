// Lua scripts as npm clients send them: by digest, and again with their text if the server answers NOSCRIPT. The locks are redlock 4's.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { createClient, defineScript } from 'redis';
import Redlock from 'redlock';
import { a, b, eventually, run, times } from './steps.mjs';

// Takes pieces from a stock if there are enough. Returns what is left, or -1.
const lua = `
  local left = tonumber(redis.call('HGET', KEYS[1], ARGV[1]) or 0) - ARGV[2]
  if left < 0 then return -1 end
  return redis.call('HINCRBY', KEYS[1], ARGV[1], -ARGV[2])`;
const library = `#!lua name=shop
  redis.register_function('total', function(keys)
    local sum = 0
    for _, count in ipairs(redis.call('HVALS', keys[1])) do sum = sum + count end
    return sum
  end)`;

const on_a = new Redis(`redis://${a}`, { scripts: { take: { lua, numberOfKeys: 1 } } });
const on_b = new Redis(`redis://${b}`, { scripts: { take: { lua, numberOfKeys: 1 } } });

async function redis(address) {
  const take = defineScript({
    SCRIPT: lua,
    NUMBER_OF_KEYS: 1,
    parseCommand(parser, key, item, count) {
      parser.pushKey(key);
      parser.push(item, `${count}`);
    },
    transformReply: (left) => (left < 0 ? null : left),
  });
  const total = {
    NUMBER_OF_KEYS: 1,
    parseCommand: (parser, key) => parser.pushKey(key),
    transformReply: undefined,
  };
  return createClient({ url: `redis://${address}`, RESP: 3, scripts: { take }, functions: { shop: { total } } }).connect();
}

await run({
  async ioredis_scripts() {
    await on_a.hset('stock', 'apple', 100, 'pear', 5);
    assert.deepEqual(await Promise.all(times(50, () => on_a.take('stock', 'apple', 2))), times(50, (i) => 98 - 2 * i));
    assert.deepEqual(await on_a.multi().take('stock', 'pear', 1).hget('stock', 'pear').exec(), [[null, 4], [null, '4']]);
    await on_a.script('FLUSH');
    assert.equal(await on_a.take('stock', 'apple', 1), -1);
    await eventually('b has the stock', async () => (await on_b.hget('stock', 'pear')) === '4');
    assert.equal(await on_b.take('stock', 'pear', 1), 3);
    await eventually('a has it, too', async () => (await on_a.hget('stock', 'pear')) === '3');
  },
  async a_script_loaded_at_another_node() {
    const digest = await on_a.script('LOAD', `return {KEYS[1], ARGV[1], 'loaded at a'}`);
    await eventually('b has the script', async () => (await on_b.script('EXISTS', digest))[0] === 1);
    assert.deepEqual(await on_b.evalsha(digest, 1, 'key', 'argument'), ['key', 'argument', 'loaded at a']);
    await assert.rejects(on_b.evalsha('0'.repeat(40), 0), /^ReplyError: NOSCRIPT/);
  },
  async redis_scripts_and_functions() {
    const [r, other] = [await redis(a), await redis(b)];
    await r.hSet('stock', { plum: 10, pear: 3, apple: 0 });
    assert.deepEqual(await Promise.all(times(4, () => r.take('stock', 'plum', 3))), [7, 4, 1, null]);
    assert.deepEqual(await r.multi().take('stock', 'plum', 1).hGet('stock', 'plum').exec(), [0, '0']);
    assert.equal(await r.eval('return #KEYS + #ARGV', { keys: ['one', 'two'], arguments: ['three'] }), 3);
    assert.equal(await r.functionLoad(library, { REPLACE: true }), 'shop');
    assert.equal(await r.shop.total('stock'), 3);
    await eventually('b has the function', async () => (await other.functionList()).length === 1);
    await eventually('b has the stock', async () => (await other.shop.total('stock')) === 3);
    r.destroy();
    other.destroy();
  },
  async redlock() {
    const patient = new Redlock([on_a], { retryCount: -1, retryDelay: 5, retryJitter: 5 });
    await Promise.all(times(20, async () => {
      const lock = await patient.lock(['lock of sum', 'lock of more'], 60_000);
      await on_a.set('sum', Number(await on_a.get('sum')) + 1);
      await lock.unlock();
    }));
    assert.equal(await on_a.get('sum'), '20');

    const at_a = new Redlock([on_a], { retryCount: 0 });
    const at_b = new Redlock([on_b], { retryCount: 0 });
    const lock = await at_a.lock('door', 60_000);
    await lock.extend(600_000);
    assert((await on_a.pttl('door')) > 500_000);
    await assert.rejects(at_a.lock('door', 60_000), Redlock.LockError);
    await eventually('b has the lock', () => on_b.exists('door'));
    await assert.rejects(at_b.lock('door', 60_000), Redlock.LockError);
    await lock.unlock();
    await assert.rejects(lock.unlock(), Redlock.LockError);
    await eventually('b has it no longer', async () => !(await on_b.exists('door')));
    await (await at_b.lock('door', 60_000)).unlock();
  },
});
