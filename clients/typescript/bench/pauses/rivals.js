// For "tools/bench-compare failover": writes to Redis or etcd, and subscribes to these writes. See activities.js.
//
// usage: node rivals.js redis|etcd defaults|tuned HOST:PORT...
// The hosts are Redis's sentinels, or etcd's members with the leader last.
import { setTimeout as sleep } from 'node:timers/promises'

import { INTERVAL_MS, measure } from './activities.js'

const [rival, settings, ...hosts] = process.argv.slice(2)
const isTuned = settings === 'tuned'
// Errors are expected during a failover. The clients reconnect, and a write is repeated.
const ignore = () => {}

async function connectToRedis() {
  const { Redis } = await import('ioredis')
  const sentinels = hosts.map((each) => each.split(':')).map(([host, port]) => ({ host, port: Number(port) }))
  const tuned = { failoverDetector: true, disconnectTimeout: 1, retryStrategy: () => 10 }
  const connect = () => new Redis({ sentinels, name: 'main', ...(isTuned && tuned) }).on('error', ignore)
  const writer = connect()
  return {
    write: () => writer.multi().set('key', 1).publish('key', 1).exec(),
    subscribe: (onStep) => connect().on('message', onStep).subscribe('key'),
  }
}

async function connectToEtcd() {
  const { Etcd3 } = await import('etcd3')
  const { ConsecutiveBreaker, circuitBreaker, handleAll } = await import('cockatiel')
  const backoff = { duration: 10, next: () => backoff }
  const tuned = {
    defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + 200 }),
    grpcOptions: { 'grpc.keepalive_time_ms': 100, 'grpc.keepalive_timeout_ms': 200 },
  }
  // Without this, a watch can reconnect to the frozen host, and then waits forever.
  const host = () => circuitBreaker(handleAll, { halfOpenAfter: 5000, breaker: new ConsecutiveBreaker(1) })
  const connect = (faultHandling) => new Etcd3({ hosts, ...(isTuned && { ...tuned, faultHandling }) })
  const writer = connect()
  return {
    write: () => writer.put('key').value('1').exec(),
    async subscribe(onStep) {
      const { random } = Math
      Math.random = () => 0.999 // The client chooses a host at random, and the watch must use the one that fails.
      const watcher = await connect({ host, watchBackoff: backoff }).watch().key('key').create()
      Math.random = random
      watcher.on('put', onStep)
    },
  }
}

const { write, subscribe } = await (rival === 'redis' ? connectToRedis() : connectToEtcd())
async function writes(onStep) {
  for (; ; await sleep(INTERVAL_MS)) await write().then(onStep, ignore)
}
await measure({ writes, subscription: subscribe })
