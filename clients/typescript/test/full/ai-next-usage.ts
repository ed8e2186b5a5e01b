// What a user of Next.js writes. It is checked with the compiler options of a new project.
import { createUIMessageStream } from 'ai'
import { Holdfast } from 'holdfast-client'
import { answerWith, chatHandler, type ChatContext, type ChatHandlerOptions } from 'holdfast-client/ai'

declare class NextRequest extends Request {
  readonly nextUrl: URL
}

const hf = new Holdfast()
const user = ({ nextUrl }: NextRequest): string | null => nextUrl.searchParams.get('user')
const session = ({ request }: ChatContext<NextRequest>) => ({ metadata: { host: request.nextUrl.host } })
const options: ChatHandlerOptions = { agent_id: 'assistant', user }

export const GET = chatHandler(hf, { agent_id: 'assistant', user, session })
export const PUT = chatHandler(hf, { agent_id: 'a', user, task: ({ request }) => ({ priority: +request.nextUrl.port }) })
export const POST: (request: Request) => Promise<Response> = chatHandler(hf, options)
export const answer = answerWith(() =>
  createUIMessageStream({ execute: ({ writer }) => writer.write({ type: 'data-code', data: 1 }) }),
)
// @ts-expect-error -- a string is not a stream
export const wrong = answerWith(() => 'text')
