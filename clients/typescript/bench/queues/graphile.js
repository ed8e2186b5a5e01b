// Graphile Worker without batching, which is its default: each job is taken and completed by statements of its own.
import { Logger, makeWorkerUtils, run } from 'graphile-worker'

const NAME = 'bench'

// By default it prints a line for each job.
const logger = new Logger(() => (level, message) => {
  if (level === 'error' || level === 'warning') console.error(message)
})

export async function producer(connectionString) {
  const utils = await makeWorkerUtils({ connectionString, logger })
  const query = (text) => utils.withPgClient((client) => client.query(text))
  await utils.migrate()
  return {
    add: (payload) => utils.addJob(NAME, payload),
    addMany: (payloads) => utils.addJobs(payloads.map((payload) => ({ identifier: NAME, payload }))),
    // Autovacuum would come too late for a run of seconds.
    prepare: () => query('VACUUM ANALYZE'),
    countUnfinished: async () => Number((await query('SELECT count(*) FROM graphile_worker.jobs')).rows[0].count),
    close: () => utils.release(),
  }
}

export async function worker(connectionString, concurrency, handle, settings = {}) {
  const runner = await run({
    logger,
    noHandleSignals: true,
    taskList: { [NAME]: handle },
    preset: { worker: { connectionString, concurrentJobs: concurrency, maxPoolSize: concurrency + 2, ...settings } },
  })
  return () => runner.stop()
}
