// The same as phpredis.php with Cluster of ioredis. usage: node ioredis.mjs PORT HOST
import { createInterface } from 'node:readline';
import { Cluster } from 'ioredis';

const [port, host] = process.argv.slice(2);
const cluster = new Cluster([{ host, port }], { redisOptions: { connectTimeout: 1000, socketTimeout: 1000 } });
cluster.on('error', () => {}).on('node error', () => {});
for await (const line of createInterface({ input: process.stdin })) {
  console.log(await cluster.call(...line.split(' ')).then(JSON.stringify, (error) => `error: ${error.message}`));
}
cluster.disconnect();
