// ioredis or node-redis behind Sentinel, for tests/e2e/sentinel_scenarios.py. It writes until it is killed, and records the node of
// each write.
import { appendFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createSentinel } from "redis";

const record = (...words) => appendFileSync(process.env.EVENTS, `${JSON.stringify(words)}\n`);
const [library, name, ...addresses] = process.argv.slice(2);
const sentinels = addresses.map((address) => ({ host: address.split(":")[0], port: Number(address.split(":")[1]) }));
const sentinelClientOptions = { socket: { socketTimeout: 1000 }, pingInterval: 400 };
const redis =
  library === "ioredis"
    ? new Redis({ sentinels, name, failoverDetector: true })
    : createSentinel({ name, sentinelRootNodes: sentinels, sentinelClientOptions });
redis.on("error", (error) => record("error", error.message));
if (library !== "ioredis") await redis.connect();

for (let number = 0; ; ++number) {
  try {
    const [info] = await Promise.all([redis.info("server"), redis.set("last", number)]);
    record("wrote", /node_name:(\w+)/.exec(info)[1]);
  } catch (error) {
    record("error", error.message);
  }
  await sleep(20);
}
