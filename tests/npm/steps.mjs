// The common part of both programs. It gets the addresses of two nodes, runs each step separately, and requests a restart
// of the first node with a line that tests/e2e/node_client_scenarios.py answers.
import { createInterface } from 'node:readline';

export const [a, b] = process.argv.slice(2, 4);
export const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
export const all_bytes = Buffer.from(times(256, (i) => i));

const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

// Requests a change of the first node: restart, kill or start.
export async function order(what) {
  console.log(what);
  await answers.next();
}
export const restart = () => order('restart');

export async function eventually(what, truth) {
  for (const end = Date.now() + 90_000; !(await truth()); ) {
    if (Date.now() > end) throw new Error(`not within 90 s: ${what}`);
    await new Promise((done) => setTimeout(done, 20));
  }
}

// A command may wait forever in the queue of a client whose node is dead.
const limit = (seconds) => new Promise((_, fail) => {
  setTimeout(() => fail(new Error(`no end within ${seconds} s`)), seconds * 1000);
});

export async function run(steps) {
  for (const [name, step] of Object.entries(steps)) {
    try {
      await Promise.race([step(), limit(180)]);
    } catch (error) {
      console.log(`failed: ${name}: ${error.stack}`);
      process.exit(1);
    }
    console.log(`ok: ${name}`);
  }
  process.exit(0);
}
