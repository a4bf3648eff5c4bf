// Clients that only speak to a Redis Cluster. The first node is killed under each of them.
import assert from 'node:assert/strict';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { a, b, eventually, order, run, times } from './steps.mjs';

const split = (address) => ({ host: address.split(':')[0], port: Number(address.split(':')[1]) });
const quietly = (work) => work().then(() => true, () => false);

await run({
  async ioredis_uses_the_master() {
    const cluster = new Cluster([split(a)]).on('error', () => {}).on('node error', () => {});
    const pipe = times(50, (i) => cluster.set(`io:${i}`, i));
    assert.deepEqual(await Promise.all(pipe), times(50, () => 'OK'));
    assert.deepEqual(cluster.nodes('master').map((node) => node.options.port), [split(a).port]);
    assert.deepEqual(cluster.nodes('slave').map((node) => node.options.port), [split(b).port]);
    const near = await cluster.nodes('master')[0].dbsize();
    assert.equal(near, 50);
    assert.equal(await cluster.nodes('master')[0].wait(1, 0), 1); // the other node has the keys before this one dies
    globalThis.io = cluster;
  },
  async ioredis_goes_to_another_node_when_it_dies() {
    await order('kill');
    await eventually('a write', () => quietly(() => io.set('io:later', 1)));
    assert.equal(await io.get('io:7'), '7');
    io.disconnect();
    await order('start');
  },
  async redis_uses_the_master() {
    const rootNodes = [{ url: `redis://${a}` }];
    const cluster = createCluster({ rootNodes, useReplicas: true }).on('error', () => {}).on('node-error', () => {});
    await cluster.connect();
    await Promise.all(times(50, (i) => cluster.set(`node:${i}`, `${i}`)));
    assert.deepEqual(cluster.masters.map((node) => node.port), [split(a).port]);
    await eventually('both nodes read', async () => (await cluster.get('node:7')) === '7' && (await cluster.get('node:7')) === '7');
    const heard = [];
    await cluster.sSubscribe('news', (text) => heard.push(text));
    await eventually('a shard message', async () => (await cluster.sPublish('news', 'x'), heard.length > 0));
    globalThis.node = cluster;
  },
  async redis_goes_to_another_node_when_it_dies_and_a_read_gets_to_a_replica() {
    await order('kill');
    const reads = setInterval(() => quietly(() => node.get('node:7')), 20);
    await eventually('a write', () => quietly(() => node.set('node:later', '1')));
    clearInterval(reads);
    assert.deepEqual(node.masters.map((one) => one.port), [split(b).port]);
    assert.equal(await node.get('node:7'), '7');
    node.destroy();
  },
});
