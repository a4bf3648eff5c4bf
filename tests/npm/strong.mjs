// Applications with queues and locks of npm, for tests/e2e/strong_library_scenarios.py. That file describes arguments and events.
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';

const [library, address, phase, count] = process.argv.slice(2);
const [host, port] = address.split(':');
const server = { host, port: Number(port) };
const has_faults = phase === 'faults';
const times = (length, make) => Promise.all(Array.from({ length }, (_, i) => make(i)));

const record = (...words) => appendFileSync(process.env.EVENTS, `${JSON.stringify(words)}\n`);
const record_error = (error) => record('error', String(error));
const logged = (emitter) => emitter.on('error', record_error);
process.on('unhandledRejection', record_error);

let limit = Number(count);
process.stdin.on('end', () => (limit = 0)).resume();

async function work(number) {
  record('ran', number);
  return number;
}

// A job whose worker lost its connection goes back to the queue. The defaults take up to a minute for that.
const quick_recovery = has_faults ? { lockDuration: 2000, stalledInterval: 1000, maxStalledCount: 1000 } : {};

// Each function starts a worker and a producer. It returns a function that adds a job, and gives its ID and a promise of its result.
const queues = {
  async bullmq() {
    const { Queue, QueueEvents, Worker } = await import('bullmq');
    const options = { connection: { ...server, maxRetriesPerRequest: null } };
    logged(new Worker(phase, ({ data }) => work(data.number), { ...options, ...quick_recovery, concurrency: 2 }));
    const queue = logged(new Queue(phase, options));
    const events = logged(new QueueEvents(phase, { ...options, lastEventId: '0' }));
    await events.waitUntilReady();
    return async (number) => {
      const job = await queue.add('job', { number });
      return [job.id, job.waitUntilFinished(events)];
    };
  },
  async bull() {
    const { default: Bull } = await import('bull');
    const open = () => logged(new Bull(phase, { redis: { ...server, maxRetriesPerRequest: null }, settings: quick_recovery }));
    open().process(2, ({ data }) => work(data.number));
    const queue = open();
    return async (number) => {
      const job = await queue.add({ number });
      return [job.id, job.finished()];
    };
  },
  async 'bee-queue'() {
    const { default: Bee } = await import('bee-queue');
    const stallInterval = has_faults ? 1000 : 60_000;
    const worker = logged(new Bee(phase, { redis: server, getEvents: false, stallInterval }));
    worker.process(2, ({ data }) => work(data.number));
    worker.checkStalledJobs(stallInterval);
    const queue = logged(new Bee(phase, { redis: server, isWorker: false, storeJobs: false }));
    const results = new Map(); // an event can arrive before the reply that tells the ID of its job
    queue.on('job succeeded', (id, result) => results.set(id, result));
    await queue.ready();
    const result_of = async (id) => {
      while (!results.has(id)) await pause(has_faults ? 20 : 5);
      return results.get(id);
    };
    return async (number) => {
      const { id } = await queue.createJob({ number }).save();
      return [id, result_of(id)];
    };
  },
};

async function call_jobs() {
  const producers = await times(3, queues[library]);
  let next = 0;
  await times(9, async (caller) => {
    while (next < limit) {
      const number = next++;
      try {
        const [id, result] = await producers[caller % producers.length](number);
        record('accepted', number, id);
        const recorded = result.then((value) => record('result', number, value), record_error);
        await Promise.race([recorded, pause(1000 * Number(process.env.RESULT_TIMEOUT))]);
      } catch (error) {
        record_error(error);
        await pause(100);
      }
    }
  });
}

async function compete_for_locks() {
  const [{ default: Redis }, { default: Redlock }] = await Promise.all([import('ioredis'), import('redlock')]);
  const open = () => new Redlock([logged(new Redis(server))], { retryCount: 0 }).on('clientError', record_error);
  const attempt = (redlock, key, ttl_ms) => redlock.lock(key, ttl_ms).catch((error) => {
    if (error.name !== 'LockError') record_error(error);
  });
  const run_tick = async (redlock, tick) => {
    if (await attempt(redlock, `lock:${phase}:tick:${tick}`, 600_000)) record('won', tick);
  };

  let is_ticking = true;
  const holders = times(3, async (holder) => {
    for (const redlock = open(); is_ticking; await pause(10)) {
      const lock = await attempt(redlock, `lock:${phase}:report`, 20_000);
      if (!lock) continue;
      record('holder', 'enters', holder);
      await pause(20);
      record('holder', 'leaves', holder);
      await lock.unlock().catch(() => {}); // a release that is sent again after a failover finds no lock
    }
  });

  const timers = await times(6, open);
  let ticks = 0;
  for (; ticks < limit; ++ticks) {
    await Promise.all([...timers.map((redlock) => run_tick(redlock, ticks)), pause(20)]);
    record('accepted', ticks, ticks);
  }
  // A timer that is late must find each lock taken, also those of an earlier leader.
  if (has_faults) await times(ticks, (tick) => run_tick(timers[0], tick));
  is_ticking = false;
  await holders;
}

await (library === 'redlock' ? compete_for_locks() : call_jobs());
record('end');
