// The table of counts for tools/bench-compare steps. Fails if a count is too high.
//
//   print-counts.js URLS WAITING_TASKS
import { Holdfast } from '../../dist/esm/node.js'
import { checkNoWrites, checkSleeps, checkSteps, suspendTasks } from './counts.js'

const [endpoints, tasks] = [process.argv[2].split(','), Number(process.argv[3])]
const printRow = (...cells) => console.log(`| ${cells.join(' | ')} |`)

printRow('Holdfast', 'measured', 'limit')
printRow('---', '---', '---')
const step = await checkSteps(endpoints)
printRow('requests per step', step.requests, 1)
printRow('commands per step', step.commands, 1)
printRow('bytes of stored responses per step', step.response_bytes, 0)
printRow('commands per sleep', await checkSleeps(endpoints), 4)

const hf = new Holdfast({ endpoints })
const worker = hf.worker('waits', (task) => task.waitFor('approval', { timeout_ms: 86_400_000 }), { concurrency: 256 })
const ids = Array.from({ length: tasks }, (_, i) => `task-${i}`)
await suspendTasks(hf, 'waits', ids)
printRow(`log entries while ${tasks} tasks wait`, await checkNoWrites(endpoints), 0)
await worker.close()
