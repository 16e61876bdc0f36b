import { createHmac, timingSafeEqual } from 'node:crypto'
import { createServer } from 'node:http'

const secret = Buffer.from(process.env.WEBHOOK_SECRET.slice('whsec_'.length), 'base64')

function isGenuine(headers, body) {
  const { 'webhook-id': id, 'webhook-timestamp': sent, 'webhook-signature': signatures = '' } = headers
  if (!(Math.abs(Date.now() / 1000 - sent) <= 300)) return false
  const expected = createHmac('sha256', secret).update(`${id}.${sent}.`).update(body).digest('base64')
  const signature = Buffer.from(`v1,${expected}`)
  return signatures.split(' ').map(given => Buffer.from(given))
    .some(given => given.length === signature.length && timingSafeEqual(given, signature))
}

createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray())
  const genuine = isGenuine(request.headers, body)
  if (genuine) console.log('settle', body.toString())
  response.writeHead(genuine ? 200 : 401).end()
}).listen(9002, '127.0.0.1')
