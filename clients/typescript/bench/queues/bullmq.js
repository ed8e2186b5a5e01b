import { Queue, Worker } from 'bullmq'

const NAME = 'bench'
const opts = { removeOnComplete: true }

export async function producer(url) {
  const queue = new Queue(NAME, { connection: { url } })
  return {
    add: (payload) => queue.add(NAME, payload, opts),
    addMany: (payloads) => queue.addBulk(payloads.map((data) => ({ name: NAME, data, opts }))),
    countUnfinished: () => queue.getJobCountByTypes('waiting', 'active'),
    close: () => queue.close(),
  }
}

export async function worker(url, concurrency, handle) {
  const running = new Worker(NAME, async (job) => handle(job.data), { connection: { url }, concurrency })
  return () => running.close()
}
