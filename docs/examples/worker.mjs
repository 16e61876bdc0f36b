// A worker for long jobs. It needs WEBHOOK_SECRET, and XCRON_NODES unless xcron is on this machine.

import { createHmac, timingSafeEqual } from 'node:crypto'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

// After SIGTERM, jobs have this many seconds to finish, and then 5 more to end and report.
const FINISH_WITHIN = 25

const nodes = (process.env.XCRON_NODES ?? 'http://localhost:8000').split(' ')
const secret = Buffer.from(process.env.WEBHOOK_SECRET?.replace('whsec_', '') ?? '', 'base64')
if (secret.length < 24) throw new Error('WEBHOOK_SECRET must be a signing secret of the servers')
const requiresFullSignature = process.env.REQUIRE_FULL_SIGNATURE !== 'false'

/** @typedef {{ run: string, url: URL, scheduled: number, progress: number, stop: AbortController }} Job */

/** @type {Set<string>} */ const tokens = new Set()
/** @type {Set<string>} */ const done = new Set()
/** @type {Map<string, Promise<void>>} The latest attempt of each run. */ const attempts = new Map()
/** @type {Map<Job, Promise<void>>} */ const jobs = new Map()
let isStopping = false

/** Fails the run for good. Any other error is retried. */
class GiveUp extends Error {}

/** Replace this with your work. Compute the business date from job.scheduled (Unix seconds). @param {Job} job */
async function settle(job) {
  const batches = Number(job.url.searchParams.get('batches') ?? 3)
  if (!(batches >= 1)) throw new GiveUp('there is no batch')
  for (let batch = 1; batch <= batches; batch++) {
    job.stop.signal.throwIfAborted()
    console.log(`${job.run} batch ${batch}`)
    await sleep(1000)
    job.progress = batch / batches
  }
}

/** @param {Job} job @param {string} token */
async function work(job, token) {
  let hasEnded = false
  const sendHeartbeats = async () => {
    while (!hasEnded) {
      if (await report({ token, status: 'running', progress: job.progress })) job.stop.abort()
      await sleep(1000)
    }
  }
  sendHeartbeats()

  // A retry waits for the attempt before it.
  const attempt = Promise.allSettled([attempts.get(job.run)]).then(async () => {
    if (!done.has(job.run)) await settle(job)
    done.add(job.run)
  })
  attempts.set(job.run, attempt)
  await report(await attempt.then(
    () => ({ token, status: 'ok', message: 'settled' }),
    error => ({ token, status: 'failed', message: String(error).slice(0, 250), retry: !(error instanceof GiveUp) })))
  hasEnded = true
  jobs.delete(job)
}

/** Tries until a node has judged the report. @param {object} fields @returns {Promise<boolean>} Whether to stop. */
async function report(fields) {
  for (; ; await sleep(1000)) {
    for (const node of nodes) {
      const request = { method: 'POST', body: JSON.stringify(fields), signal: AbortSignal.timeout(5000) }

      // Only the body tells xcron's verdict from the error page of a proxy.
      /** @type {any} */
      const answer = await fetch(`${node}/xcron/reportRun`, request).then(response => response.json()).catch(() => null)
      if ([1000, 1030, 1040].includes(answer?.code)) return true
      if (typeof answer?.data?.stop === 'boolean') return answer.data.stop
    }
  }
}

/** @param {unknown} signatures @param {string} head @param {Buffer} body */
function isSigned(signatures, head, body) {
  const expected = Buffer.from(`v1,${createHmac('sha256', secret).update(head).update(body).digest('base64')}`)
  return String(signatures).split(' ').map(given => Buffer.from(given))
    .some(given => given.length === expected.length && timingSafeEqual(given, expected))
}

/** @param {import('node:http').IncomingMessage} request @param {Buffer} body */
function isGenuine({ method, url, headers }, body) {
  const { 'webhook-id': id, 'webhook-timestamp': sent, 'x-xcron-signature': full, ...others } = headers
  if (!(Math.abs(Date.now() / 1000 - Number(sent)) <= 300)) return false
  if (!requiresFullSignature) return isSigned(headers['webhook-signature'], `${id}.${sent}.`, body)

  // Behind a proxy, put the host and the path of the task's URL here.
  const lines = ['xcron-v1', method, headers.host, url, id, sent]
  const names = Object.keys(others).filter(name => name.startsWith('x-xcron-')).sort()
  return isSigned(full, [...lines, ...names.map(name => `${name}:${headers[name]}`), '', ''].join('\n'), body)
}

/** Returns the status of the response. @param {import('node:http').IncomingMessage} request */
function accept({ headers, url = '/' }) {
  if (headers['x-xcron-test'] === 'true') return 200
  const token = headers['x-xcron-report-token']
  if (typeof token !== 'string') return 400
  if (tokens.has(token)) return 202
  if (isStopping) return 503
  tokens.add(token)
  const job = {
    run: String(headers['webhook-id']),
    url: new URL(url, 'http://worker'),
    scheduled: Number(headers['x-xcron-scheduled-time']),
    progress: 0,
    stop: new AbortController(),
  }
  jobs.set(job, work(job, token))
  return 202
}

async function stop() {
  isStopping = true
  await Promise.race([Promise.all(jobs.values()), sleep(FINISH_WITHIN * 1000)])
  for (const job of jobs.keys()) job.stop.abort()
  await Promise.race([Promise.all(jobs.values()), sleep(5000)])
  process.exit()
}

process.on('SIGTERM', stop).on('SIGINT', stop)
createServer(async (request, response) => {
  const isSmall = Number(request.headers['content-length']) <= 8 << 20
  const pieces = isSmall ? await request.toArray().catch(() => null) : null
  response.writeHead(pieces && isGenuine(request, Buffer.concat(pieces)) ? accept(request) : 401).end()
}).listen(9003, '127.0.0.1')
