// The same as phpredis.php with createCluster of redis. usage: node node_redis.mjs PORT HOST
import { createInterface } from 'node:readline';
import { createCluster } from 'redis';

const [port, host] = process.argv.slice(2);
const cluster = createCluster({
  rootNodes: [{ url: `redis://${host}:${port}` }],
  defaults: { disableOfflineQueue: true }, // else a command can get the reply of another one after the connection broke
});
cluster.on('error', () => {}).on('node-error', () => {});
await cluster.connect();
for await (const line of createInterface({ input: process.stdin })) {
  const words = line.split(' ');
  console.log(await cluster.sendCommand(words[1], false, words).then(JSON.stringify, (error) => `error: ${error.message}`));
}
cluster.destroy();
