// Two servers of socket.io with its Redis adapters, for tests/e2e/shard_client_scenarios.py. Prints how many servers each one counts.
import { createServer } from 'node:http';
import { createAdapter, createShardedAdapter } from '@socket.io/redis-adapter';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { Server } from 'socket.io';

const [host, port] = process.argv[2].split(':');
const clients = {
  ioredis: async () => new Cluster([{ host, port }], { shardedSubscribers: true }),
  'node-redis': () => createCluster({ rootNodes: [{ url: `redis://${host}:${port}` }] }).connect(),
};

async function count(name, open, adapter) {
  const start = async () => new Server(createServer(), { adapter: adapter(await open(), await open(), { key: name, channelPrefix: name }) });
  const [one, other] = [await start(), await start()];
  other.on('ask', (answer) => answer('here'));
  for (const end = Date.now() + 30_000; (await one.sockets.adapter.serverCount()) < 2 && Date.now() < end;) {
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  await new Promise((resolve) => setTimeout(resolve, 500)); // all nodes have heard of the subscriptions
  const answers = await one.serverSideEmitWithAck('ask').catch(String);
  console.log(JSON.stringify([name, await one.sockets.adapter.serverCount(), answers]));
}

for (const [client, open] of Object.entries(clients)) {
  await count(client, open, createAdapter);
  await count(`${client}-sharded`, open, createShardedAdapter);
}
process.exit(0);
