import { createHmac, timingSafeEqual } from 'node:crypto'
import { createServer } from 'node:http'

const secret = Buffer.from(process.env.WEBHOOK_SECRET.slice('whsec_'.length), 'base64')

function isGenuine({ method, url, headers }, body) {
  const { 'webhook-id': id, 'webhook-timestamp': sent, 'x-xcron-signature': signatures = '', ...others } = headers
  if (!(Math.abs(Date.now() / 1000 - sent) <= 300)) return false

  // Behind a proxy, put the host and the path of the task's URL here.
  const lines = ['xcron-v1', method, headers.host, url, id, sent]
  const names = Object.keys(others).filter(name => name.startsWith('x-xcron-')).sort()
  const head = [...lines, ...names.map(name => `${name}:${headers[name]}`), '', ''].join('\n')
  const expected = createHmac('sha256', secret).update(head).update(body).digest('base64')
  const signature = Buffer.from(`v1,${expected}`)
  return signatures.split(' ').map(given => Buffer.from(given))
    .some(given => given.length === signature.length && timingSafeEqual(given, signature))
}

createServer(async (request, response) => {
  const body = Buffer.concat(await request.toArray())
  const genuine = isGenuine(request, body)
  if (genuine && request.headers['x-xcron-test'] !== 'true') console.log('settle', body.toString())
  response.writeHead(genuine ? 200 : 401).end()
}).listen(9002, '127.0.0.1')
