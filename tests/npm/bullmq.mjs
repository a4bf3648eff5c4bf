// BullMQ, unmodified: an application at one node adds jobs, and its workers at the other node do them.
import assert from 'node:assert/strict';
import { FlowProducer, Queue, QueueEvents, Worker } from 'bullmq';
import { a, b, eventually, run, times } from './steps.mjs';

const at = (address) => {
  const [host, port] = address.split(':');
  return { connection: { host, port: Number(port), maxRetriesPerRequest: null } };
};

const queue = new Queue('orders', at(a));
const queue_of_worker = new Queue('orders', at(b));
const events = new QueueEvents('orders', at(a)); // reads a stream that the workers write at the other node
const flows = new FlowProducer(at(a));
const begun = []; // [name, time] of each attempt

const worker = new Worker(
  'orders',
  async (job) => {
    begun.push([job.name, Date.now()]);
    await job.updateProgress(50);
    if (job.attemptsMade < (job.data.failures ?? 0)) throw new Error('the shop is closed');
    if (job.name === 'sum') return Object.values(await job.getChildrenValues()).reduce((x, y) => x + y, 0);
    return job.data.pieces * 2;
  },
  { ...at(b), concurrency: 4 },
);
worker.on('error', (error) => console.log(`worker: ${error.stack}`));

const patience = 20_000;
const attempts = (name) => begun.filter(([other]) => other === name);

await run({
  async many_jobs() {
    await events.waitUntilReady();
    const jobs = await queue.addBulk(times(200, (i) => ({ name: 'order', data: { pieces: i } })));
    await eventually('all are done', async () => (await queue.getCompletedCount()) === 200);
    const results = await Promise.all(jobs.map(async ({ id }) => (await queue.getJob(id)).returnvalue));
    assert.deepEqual(results, times(200, (i) => 2 * i));
    assert.equal(attempts('order').length, 200);
    assert.equal(await queue.getJobCountByTypes('waiting', 'active', 'delayed', 'failed', 'paused'), 0);
  },
  async a_result_by_events() {
    const job = await queue.add('one', { pieces: 21 });
    assert.equal(await job.waitUntilFinished(events, patience), 42);
  },
  async delayed() {
    const from = Date.now();
    await queue.add('later', { pieces: 1 }, { delay: 500 });
    await eventually('the delayed job is done', () => attempts('later').length === 1);
    assert.ok(attempts('later')[0][1] >= from + 500);
  },
  async retried() {
    const { id } = await queue.add('stubborn', { pieces: 3, failures: 2 }, { attempts: 3, backoff: { type: 'exponential', delay: 50 } });
    await eventually('the third attempt succeeds', async () => (await queue.getJob(id)).returnvalue === 6);
    assert.equal(attempts('stubborn').length, 3);
  },
  async failed_and_then_retried_by_hand() {
    const { id } = await queue.add('broken', { pieces: 4, failures: 1 });
    await eventually('it has failed', async () => (await queue.getFailedCount()) === 1);
    const job = await queue.getJob(id);
    assert.equal(job.failedReason, 'the shop is closed');
    await job.retry();
    await eventually('it is done', async () => (await queue.getJob(id)).returnvalue === 8);
    assert.equal(await queue.getFailedCount(), 0);
  },
  async repeated() {
    await queue.upsertJobScheduler('tick', { every: 200 }, { name: 'tick', data: { pieces: 0 } });
    await eventually('it has come four times', () => attempts('tick').length >= 4);
    // The worker writes the scheduler again for each job. A removal at the other node could meet that write, and leave a part of it.
    assert.equal(await queue_of_worker.removeJobScheduler('tick'), true);
    await eventually('the scheduler has gone', async () => (await queue.getJobSchedulersCount()) === 0);
    await eventually('no more will come', async () => (await queue.getDelayedCount()) === 0);
  },
  async a_job_waits_for_its_children() {
    const children = times(5, (i) => ({ name: 'part', queueName: 'orders', data: { pieces: i } }));
    const { job } = await flows.add({ name: 'sum', queueName: 'orders', data: {}, children });
    await eventually('the parent has the sum', async () => (await queue.getJob(job.id)).returnvalue === 20);
  },
  async paused_and_removed() {
    await queue.pause();
    const { id } = await queue.add('never', { pieces: 1 });
    await eventually('the job is known at the other node', async () => (await queue_of_worker.getJobCounts('waiting')).waiting === 1);
    await queue.remove(id);
    await queue.resume();
    await queue.obliterate({ force: true });
    assert.equal(attempts('never').length, 0);
  },
});
