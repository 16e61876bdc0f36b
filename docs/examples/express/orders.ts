// Cancels the orders that are not paid in time. docs/guides/orders.md explains it.
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import express from 'express'
import Database from 'libsql'
import { isGenuine, XCron } from './xcron.js'

interface Order { id: string, expires: number }

const port = Number(process.env.PORT || 8080)
const paySeconds = Number(process.env.PAY_SECONDS || 1800)
const xcron = new XCron((process.env.XCRON_NODES || 'http://localhost:8000').split(' '), process.env.XCRON_API_KEY)
const callbackUrl = process.env.CALLBACK_URL || `http://localhost:${port}`
const cancelUrl = new URL(`${callbackUrl}/xcron/cancel`)
const secret = Buffer.from((process.env.WEBHOOK_SECRET ?? '').replace('whsec_', ''), 'base64')
if (secret.length < 24) throw new Error('Set WEBHOOK_SECRET to the secret with which xcron signs.')
if (!Number.isInteger(paySeconds)) throw new Error('PAY_SECONDS must be a whole number, such as 1800.')

// This stands for your database. libsql is SQLite, and needs no compiler on any version of Node.js.
const db = new Database(process.env.DATABASE || 'shop.db')
db.exec(`
  PRAGMA busy_timeout = 5000;
  CREATE TABLE IF NOT EXISTS orders (
    id CHAR(36) PRIMARY KEY, status VARCHAR(10) NOT NULL, expires BIGINT NOT NULL, has_task INT NOT NULL DEFAULT 0);
  CREATE INDEX IF NOT EXISTS orders_without_task ON orders (has_task, status, expires)`)

const now = (): number => Date.now() / 1000

/** This can come twice, late, after the payment, or after an extension. */
function cancel(order: Order): void {
  db.prepare("UPDATE orders SET status = 'cancelled' WHERE id = ? AND expires = ? AND status = 'unpaid'")
    .run(order.id, order.expires)

  // An order that is still unpaid has another time. The loop makes sure that it has a task for that time.
  db.prepare("UPDATE orders SET has_task = 0 WHERE id = ? AND status = 'unpaid'").run(order.id)
}

/** Each time of an order has its own task. So it is safe to send a task twice or late, also from two instances. */
async function createTasks(orders: Order[]): Promise<void> {
  const tasks = orders.map(({ id, expires }) => ({
    name: `order/${id}/cancel/${expires}`, format: String(expires), if_past: 'run' as const,
    callback: { url: cancelUrl.href, timeout: '10s', body: { id, expires } },
  }))

  // The call succeeds even if xcron refuses some of its tasks. An order may have been extended during the call.
  const { results } = await xcron.post('createTasks', { tasks })
  const mark = db.prepare('UPDATE orders SET has_task = 1 WHERE id = ? AND expires = ?')
  for (const [index, { id, expires }] of orders.entries()) {
    if (results[index].code === 0) mark.run(id, expires)
    else console.error(`xcron refused the task of order ${id}: ${results[index].message}`)
  }
}

/** Gives each unpaid order its task. */
async function sendTasks(): Promise<never> {
  for (; ; await sleep(1000)) {
    try {
      const orders = db.prepare(
        "SELECT id, expires FROM orders WHERE has_task = 0 AND status = 'unpaid' ORDER BY expires LIMIT 500")
        .all() as Order[]
      orders.filter(order => order.expires <= now()).forEach(cancel)
      const waiting = orders.filter(order => order.expires > now())
      if (waiting.length > 0) await createTasks(waiting)
    } catch (failure) {
      console.error('Orders wait for their tasks.', failure)
    }
  }
}

const app = express()

// The signature covers the bytes as they came, so this route must stand before express.json().
app.post('/xcron/cancel', express.raw({ type: '*/*' }), (request, response) => {
  const body: unknown = request.body
  if (!Buffer.isBuffer(body) || !isGenuine(secret, cancelUrl, request.headers, body)) return response.sendStatus(401)
  if (request.get('x-xcron-test') !== 'true') cancel(JSON.parse(body.toString()) as Order)
  return response.sendStatus(200)
})
app.use(express.json())

// These stand for your shop's API, which has its own login. No customer waits for xcron.
app.post('/orders', (_, response) => {
  const id = randomUUID()
  db.prepare("INSERT INTO orders (id, status, expires) VALUES (?, 'unpaid', ?)").run(id, Math.ceil(now()) + paySeconds)
  response.send(id)
})
app.post('/orders/:id/extend', (request, response) => {
  const { changes } = db.prepare("UPDATE orders SET expires = ?, has_task = 0 WHERE id = ? AND status = 'unpaid'")
    .run(Math.ceil(now()) + paySeconds, request.params.id)
  response.send(changes === 1 ? 'extended' : 'too late')
})
app.post('/orders/:id/paid', (request, response) => {
  const { changes } =
    db.prepare("UPDATE orders SET status = 'paid' WHERE id = ? AND status <> 'cancelled'").run(request.params.id)
  response.send(changes === 1 ? 'paid' : 'refund')
})

app.listen(port, '127.0.0.1')
await sendTasks()
