// Finds the checkpoints of a thread that `list` asks for.
import type { RunnableConfig } from '@langchain/core/runnables'
import type { CheckpointListOptions } from '@langchain/langgraph-checkpoint'

import { checkpointIdOf, namespaceOf } from './config.js'
import { isEqual, memberAt } from './filter.js'
import { lastSegmentOf } from './layout.js'
import type { CheckpointRow, Reader } from './reader.js'
import { CURRENT } from './requests.js'

/** The newest first, namespace by namespace. */
export async function* select(
  reader: Reader,
  config: RunnableConfig,
  { before, filter, limit }: CheckpointListOptions,
): AsyncGenerator<CheckpointRow, void> {
  const { hf, keys } = reader
  const [ns, id] = [namespaceOf(config), checkpointIdOf(config)]
  const before_id = checkpointIdOf(before ?? {})
  const conditions = Object.entries(filter ?? {})
  const rows = hf.items.list({
    prefix: ns === undefined || id === '' ? keys.checkpoints(ns) : keys.checkpoint(ns, id),
    before: ns === undefined || before_id === '' ? undefined : keys.checkpoint(ns, before_id),
    order: 'desc',
    values: true,
    limit: conditions.length > 0 || ns === undefined ? 100 : Math.ceil(Math.min(limit ?? 100, 100)),
    ...CURRENT,
  })
  for await (const row of rows as AsyncIterable<CheckpointRow>) {
    const row_id = lastSegmentOf(row.key)
    if ((id !== '' && row_id !== id) || (before_id !== '' && row_id >= before_id)) continue
    const metadata = Object(conditions.length > 0 && (await reader.metadataOf(row))) as Record<string, unknown>
    if (conditions.every(([name, value]) => isEqual(memberAt(metadata, name), value))) yield row
  }
}
