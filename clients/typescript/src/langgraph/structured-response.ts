// Keeps the `structuredResponse` of LangChain's agents for a further attempt. Its channel is untracked, so the saver never
// gets it, and an attempt that continues after the model's node would return an output without it.
import type { CheckpointTuple, SerializerProtocol } from '@langchain/langgraph-checkpoint'

import type { Client } from '../client.js'
import { fromBase64, toBase64 } from '../encoding.js'
import { NO_TASK } from './layout.js'
import { pathOf, type ChainStart } from './nodes.js'

const CHANNEL = 'structuredResponse'

/** The serializer's type, and its bytes in base64. */
export type StoredResponse = [type: string, data: string]

export class StructuredResponse {
  /** The runs of the root graph's nodes. */
  readonly #runs = new Set<string>()
  #last: unknown

  constructor(
    private readonly hf: Client,
    private readonly serde: SerializerProtocol,
    private readonly user_id: string | undefined,
    private readonly key: string,
    /** What an earlier attempt has stored under that key. */
    private readonly stored: StoredResponse | undefined,
  ) {}

  /** For a checkpoint of the root graph. Adds the response like the update of a `Command`, unless the graph tracks it. */
  async restore({ checkpoint, pendingWrites = [] }: CheckpointTuple): Promise<void> {
    const isTracked =
      checkpoint.channel_values[CHANNEL] != null || pendingWrites.some(([, channel]) => channel === CHANNEL)
    if (this.stored === undefined || isTracked) return
    const [type, data] = this.stored
    this.#last = await this.serde.loadsTyped(type, fromBase64(data))
    pendingWrites.push([NO_TASK, CHANNEL, this.#last])
  }

  async #store(response: unknown): Promise<void> {
    if (response === undefined || response === this.#last) return
    const [type, bytes] = await this.serde.dumpsTyped(response)
    await this.hf.items.put(this.key, [type, toBase64(bytes)], { user_id: this.user_id })
    this.#last = response
  }

  /** A callback handler that stores the response before LangGraph gets the node's result. */
  get callback(): object {
    return {
      name: 'holdfast_structured_response',
      awaitHandlers: true,
      raiseError: true,
      handleChainStart: (...[, , run_id, , tags, metadata]: ChainStart) => {
        if (tags?.some((tag) => tag.startsWith('graph:step:')) && !pathOf(metadata).includes('|'))
          this.#runs.add(run_id)
      },
      handleChainEnd: async (output: unknown, run_id: string) => {
        if (this.#runs.delete(run_id)) await this.#store((Object(output) as Record<string, unknown>)[CHANNEL])
      },
    }
  }
}
