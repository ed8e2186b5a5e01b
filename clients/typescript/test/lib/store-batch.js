// Executes the store's operations from the standard input, and prints their results. For the Python client's tests.
import { json } from 'node:stream/consumers'

import { Holdfast } from 'holdfast-client'
import { HoldfastStore } from 'holdfast-client/langgraph'

const [endpoints, namespace] = process.argv.slice(2)
const store = new HoldfastStore(new Holdfast({ endpoints, namespace }))
console.log(JSON.stringify(await store.batch(await json(process.stdin))))
