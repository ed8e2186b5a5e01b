// holdfast-client/testing: a new namespace for each test of an application, with any test runner.
import { randomUUID } from 'node:crypto'

import * as is from '../arguments.js'
import { Client } from '../client.js'
import { Cluster } from '../cluster.js'
import { InvalidArgument, NotFound, messageOf } from '../errors.js'
import { openTests } from '../open-tests.js'
import { endpointsOfVariable, platform, variable } from '../platform-node.js'
import type { Handler } from '../run.js'
import { checkOptions, checkToken, type HoldfastOptions } from '../settings.js'
import type { Worker, WorkerOptions } from '../worker.js'
import { devNodeUrl } from './dev-node.js'

/** Without `endpoints`, those in HOLDFAST_TEST_ENDPOINTS are used, or else `holdfastd --dev` is started. */
export type TestOptions = Omit<HoldfastOptions, 'namespace'>

/** In HOLDFAST_ENDPOINTS, a URL without a port means port 7080. */
function withPort(endpoint: string): string {
  const url = new URL(endpoint)
  return url.port === '' && url.pathname === '/' ? `${endpoint}:${url.protocol === 'https:' ? 443 : 80}` : endpoint
}

/** A client whose namespace belongs to one test. */
class TestClient extends Client {
  /** The variables that make `new Holdfast()` in another process use this namespace. */
  readonly env: Readonly<Record<`HOLDFAST_${'ENDPOINTS' | 'NAMESPACE' | 'TOKEN' | 'CA'}`, string>>
  readonly #workers: Worker[] = []
  #closing: Promise<void> | undefined

  constructor(options: HoldfastOptions) {
    // The usual variables may name a production cluster and its token.
    const cluster = new Cluster(options, { ...platform, withDefaults: (given) => given })
    const { token, ca = '' } = options
    super({ cluster })
    this.env = {
      HOLDFAST_ENDPOINTS: cluster.endpoints.map(withPort).join(','),
      HOLDFAST_NAMESPACE: cluster.namespace,
      HOLDFAST_TOKEN: typeof token === 'string' ? token : '',
      HOLDFAST_CA: typeof ca === 'string' ? ca : Buffer.from(ca).toString(),
    }
    Object.defineProperty(this, 'env', { enumerable: false }) // A failed assertion must not print the token.
  }

  override worker<Payload = unknown>(agent_id: string, handler: Handler<Payload>, options: WorkerOptions = {}): Worker {
    const worker = super.worker(agent_id, handler, options)
    this.#workers.push(worker)
    return worker
  }

  /** Deletes the namespace, which ends its streams and stops its workers. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close().finally(() => openTests().delete(this.env)))
  }

  async #close(): Promise<void> {
    try {
      await this.request('DELETE', `/v1/namespaces/${this.namespace}`, { idempotency_key: null })
    } catch (error) {
      if (!(error instanceof NotFound)) {
        await Promise.all(this.#workers.map((worker) => worker.close()))
        throw error
      }
    }
    // The cluster now refuses the workers, so they stop their handlers without a grace period.
    await Promise.allSettled(this.#workers.map((worker) => worker.done))
  }
}
export type { TestClient }

async function withServer(options: TestOptions): Promise<TestOptions> {
  const endpoints = options.endpoints ?? endpointsOfVariable('HOLDFAST_TEST_ENDPOINTS')
  if (endpoints === undefined) return { ...options, endpoints: await devNodeUrl() }
  const token = options.token ?? variable('HOLDFAST_TEST_TOKEN', checkToken)
  return { ...options, endpoints, token, ca: options.ca ?? variable('HOLDFAST_TEST_CA') }
}

/** Creates an empty namespace. Call `close()` on the result after the test. */
export async function createTestClient(options: TestOptions = {}): Promise<TestClient> {
  checkOptions(options, 'options')
  if ('namespace' in options) throw new InvalidArgument('options.namespace', 'cannot be set: each test gets a new one')
  const hf = new TestClient({ ...(await withServer(options)), namespace: `test-${randomUUID()}` })
  try {
    await hf.request('PUT', `/v1/namespaces/${hf.namespace}`, { body: {}, idempotency_key: null })
  } catch (cause) {
    throw new Error(
      `could not create a test namespace on ${hf.env.HOLDFAST_ENDPOINTS}: ${messageOf(cause)}\n` +
        'A secured cluster needs an admin token in HOLDFAST_TEST_TOKEN, and its certificate in HOLDFAST_TEST_CA.',
      { cause },
    )
  }
  openTests().add(hf.env)
  return hf
}

/** Wraps a test function. It gets a client for an empty namespace, and then the runner's own arguments. */
export function withHoldfast<Arguments extends unknown[]>(
  test: (hf: TestClient, ...values: Arguments) => unknown,
  options: TestOptions = {},
): (...values: Arguments) => Promise<void> {
  is.callback(test, 'test')
  return async (...values) => {
    const hf = await createTestClient(options)
    try {
      await test(hf, ...values)
    } catch (error) {
      await hf.close().catch((failure: unknown) => hf.report(failure)) // The runner must show the test's own error.
      throw error
    }
    await hf.close()
  }
}
