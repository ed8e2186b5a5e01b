import { Holdfast } from '../../../dist/esm/node.js'

const AGENT = 'bench'

export async function start(endpoints, concurrency, handle) {
  const hf = new Holdfast({ endpoints, onError: (error) => console.error(error.message) })
  const worker = hf.worker(AGENT, (task) => handle((name, work) => task.step(name, work)), { concurrency })
  return {
    async runTask() {
      const { id } = await hf.tasks.create({ agent_id: AGENT })
      return (await hf.tasks.wait(id)).result
    },
    close: () => worker.close(),
  }
}
