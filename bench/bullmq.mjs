// The side of BullMQ in "bench bullmq". It prints one line when its part is done or, as a worker, when it is ready.
//   node bullmq.mjs REDIS_PORT add COUNT            prints the jobs per second
//   node bullmq.mjs REDIS_PORT bulk COUNT DUE_MS    the same, in batches
//   node bullmq.mjs REDIS_PORT work CONCURRENCY URL
import http from 'node:http';
import { Queue, Worker } from 'bullmq';

const [port, part, number, argument] = process.argv.slice(2);
const count = Number(number);
const connection = { host: '127.0.0.1', port: Number(port), enableAutoPipelining: true };
const BatchSize = 1000;

/** @param {number} calls @param {number} atOnce @param {() => Promise<unknown>} call */
async function repeat(calls, atOnce, call) {
  const start = performance.now();
  await Promise.all(Array.from({ length: atOnce }, async () => {
    while (calls-- > 0) await call();
  }));
  return (performance.now() - start) / 1000;
}

async function create() {
  const queue = new Queue('orders', { connection });
  await queue.waitUntilReady();
  const data = { order: 9000001 };
  const add = () => queue.add('cancel', data, { delay: 864_000_000 });
  const addBulk = () => {
    const timestamp = Date.now();
    const opts = { timestamp, delay: Number(argument) - timestamp, removeOnComplete: true };
    return queue.addBulk(Array.from({ length: BatchSize }, () => ({ name: 'cancel', data, opts })));
  };
  if (part === 'add') await repeat(count, 200, add); // warms up
  console.log(count / await (part === 'add' ? repeat(count, 200, add) : repeat(count / BatchSize, 4, addBulk)));
  await queue.close();
}

/** It uses node:http, which takes less processor time than fetch. */
async function work() {
  const [url, agent] = [new URL(argument), new http.Agent({ keepAlive: true, maxSockets: 64 })];
  const worker = new Worker('orders', job => new Promise((resolve, reject) => {
    http.request(url, { method: 'POST', agent }, response => response.resume().on('end', resolve))
      .on('error', reject).end(JSON.stringify(job.data));
  }), { connection, concurrency: count });
  await worker.waitUntilReady();
  console.log('ready');
}

await (part === 'work' ? work() : create());
