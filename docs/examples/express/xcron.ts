// Calls xcron, and checks its signature. Copy this file, and make xcron-api.d.ts with "npm run types".
import { createHmac, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import type { components, paths } from './xcron-api.js'

type Json<T> = T extends { content: { 'application/json': infer Body } } ? Body : never
type Call = { [Path in keyof paths]: Path extends `/xcron/${infer Name}` ? Name : never }[keyof paths]
type Operation<Name extends Call> = NonNullable<paths[`/xcron/${Name}`]['post'] | paths[`/xcron/${Name}`]['get']>
type Body<Name extends Call> = Operation<Name> extends { requestBody: infer Content } ? Json<Content> : never
type Query<Name extends Call> = Operation<Name>['parameters']['query']
type Data<Name extends Call> = Json<Operation<Name>['responses'][200]> extends { data: infer Value } ? Value : never
type Refusal = components['schemas']['Refusal']

/** xcron has refused the call. Decide by code and reason, and not by the message. */
export class XCronError extends Error {
  constructor(readonly code: number, readonly reason: string | undefined, message: string) {
    super(message)
  }
}

export class XCron {
  #next = 0
  #cluster = 'any'

  constructor(private readonly nodes: string[], private readonly apiKey?: string) {}

  get<Name extends Call>(call: Name, query?: Query<Name>): Promise<Data<Name>> {
    const pairs = Object.entries(query ?? {})
      .flatMap(([name, value]) => [value ?? []].flat().map(one => [name, String(one)]))
    return this.#send(`${call}?${new URLSearchParams(pairs)}`) as Promise<Data<Name>>
  }

  /** A call can reach two nodes, so it must be safe to repeat. Give each task a name: see docs/guides/api.md. */
  post<Name extends Call>(call: Name, body: Body<Name>): Promise<Data<Name>> {
    return this.#send(call, JSON.stringify(body)) as Promise<Data<Name>>
  }

  /** Tries each node once, beginning with the one that worked last. If none works, the outcome is unknown. */
  async #send(path: string, body?: string): Promise<unknown> {
    const failures: unknown[] = []
    for (const first = this.#next; failures.length < this.nodes.length;) {
      const index = (first + failures.length) % this.nodes.length
      try {
        const data = await this.#sendTo(this.nodes[index], path, body)
        this.#next = index
        return data
      } catch (failure) {
        // Every node would give the same error, unless this one has no majority (1050) or is overloaded (1051).
        if (failure instanceof XCronError && ![1050, 1051].includes(failure.code)) throw failure
        failures.push(failure)
      }
    }
    throw new AggregateError(failures, 'No node of xcron has confirmed the call.')
  }

  async #sendTo(node: string, path: string, body?: string): Promise<unknown> {
    // A node of another cluster refuses a call that names this one.
    const headers = new Headers({ 'Content-Type': 'application/json', 'X-Xcron-Cluster': this.#cluster })
    if (this.apiKey) headers.set('Authorization', `Bearer ${this.apiKey}`)
    const response = await fetch(
      `${node}/xcron/${path}`, { method: body ? 'POST' : 'GET', headers, body, signal: AbortSignal.timeout(5000) })
    const answer = await response.json().catch(() => undefined) as Refusal | undefined
    if (!answer?.uuid) throw new Error(`${node} gave HTTP ${response.status}, which is no response of xcron.`)
    if (answer.code !== 0) throw new XCronError(answer.code, answer.reason, answer.message)
    this.#cluster = response.headers.get('X-Xcron-Cluster') ?? this.#cluster
    return answer.data
  }
}

/**
 * Whether xcron has signed this POST in the last five minutes. Give the URL of the task, because a proxy may have
 * changed the host and the path of the request. Give the bytes of the body as they came.
 */
export function isGenuine(secret: Buffer, url: URL, headers: IncomingHttpHeaders, body: Buffer): boolean {
  const isRecent = Math.abs(Date.now() / 1000 - Number(headers['webhook-timestamp'])) <= 300
  const names = Object.keys(headers).filter(name => name.startsWith('x-xcron-') && name !== 'x-xcron-signature')
  const lines = [
    'xcron-v1', 'POST', url.host, url.pathname + url.search, headers['webhook-id'], headers['webhook-timestamp'],
    ...names.sort().map(name => `${name}:${headers[name]}`),
  ]
  const hmac = createHmac('sha256', secret).update(`${lines.join('\n')}\n\n`).update(body)
  const expected = Buffer.from(`v1,${hmac.digest('base64')}`)
  return isRecent && String(headers['x-xcron-signature']).split(' ').map(given => Buffer.from(given))
    .some(given => given.length === expected.length && timingSafeEqual(given, expected))
}
