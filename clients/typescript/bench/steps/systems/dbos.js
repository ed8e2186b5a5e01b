// Workflows start in the caller's process, which spares DBOS the cost of a queue.
import { DBOS } from '@dbos-inc/dbos-sdk'

export async function start([systemDatabaseUrl], concurrency, handle) {
  const step = (name, work) => DBOS.runStep(work, { name })
  const workflow = DBOS.registerWorkflow(() => handle(step), { name: 'bench' })
  DBOS.setConfig({
    name: 'bench',
    systemDatabaseUrl,
    systemDatabasePoolSize: concurrency + 2,
    enableOTLP: false,
    logLevel: 'error',
  })
  await DBOS.launch()
  return { runTask: () => workflow(), close: () => DBOS.shutdown() }
}
