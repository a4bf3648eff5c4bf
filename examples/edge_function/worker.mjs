// Each request computes one more row of a cellular automaton in WebAssembly, and shows the latest rows.
// The worker keeps nothing between requests: the rows are a sorted set in Starling.
import { Redis } from '@upstash/redis/cloudflare';
import rule30 from './rule30.wasm';

const { next } = new WebAssembly.Instance(rule30).exports;
const KEY = 'automaton';
const ROWS = 16;

const draw = ({ cells }) => (cells >>> 0).toString(2).padStart(32, '0').replaceAll('0', '.').replaceAll('1', '#') + '\n';

export default {
  async fetch(request, env) {
    if (new URL(request.url).pathname !== '/') return new Response('not found\n', { status: 404 });
    const redis = new Redis({ url: env.STARLING_URL, token: env.STARLING_TOKEN });
    const [last] = await redis.zrange(KEY, -1, -1);
    const row = last ? { number: last.number + 1, cells: next(last.cells) } : { number: 1, cells: 1 << 16 };
    // Adding the same row twice changes nothing, so repeated and concurrent requests are harmless.
    const [, , rows] = await redis.multi()
      .zadd(KEY, { score: row.number, member: row })
      .zremrangebyscore(KEY, 0, row.number - ROWS)
      .zrange(KEY, 0, -1)
      .exec();
    return new Response(rows.map(draw).join(''));
  },
};
