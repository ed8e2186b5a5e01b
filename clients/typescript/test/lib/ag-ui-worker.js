// A worker of holdfast-client/ag-ui for tests to kill. Its argument is the agent's URL.
import { HttpAgent } from '@ag-ui/client'
import { Holdfast } from 'holdfast-client'
import { runWith } from 'holdfast-client/ag-ui'

const handler = runWith(() => new HttpAgent({ url: process.argv[2] }))
new Holdfast({ onError() {} }).worker('assistant', handler, { ttl_ms: 5000 })
