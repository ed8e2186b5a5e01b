// The rival of the AI SDK's chat route: a route that does the same job with one prepared statement for each request.
import { safeValidateUIMessages } from 'ai'

const TABLES = `
  CREATE TABLE IF NOT EXISTS chats (id text PRIMARY KEY, user_id text, last_seq int, updated_at timestamptz DEFAULT now());
  CREATE INDEX IF NOT EXISTS chats_of_user ON chats (user_id, updated_at);
  CREATE TABLE IF NOT EXISTS messages (chat text, seq int, message json, PRIMARY KEY (chat, seq));
  CREATE TABLE IF NOT EXISTS jobs (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, chat text, payload json, ended_at timestamptz);
  CREATE INDEX IF NOT EXISTS unfinished_jobs ON jobs (chat, id) WHERE ended_at IS NULL`

// $1 is always the user.
const STATEMENTS = {
  fill: `
    WITH chat AS (INSERT INTO chats (user_id, id, last_seq) VALUES ($1, $2, json_array_length($3)))
    INSERT INTO messages SELECT $2, seq, message FROM json_array_elements($3) WITH ORDINALITY AS t (message, seq)`,
  load: `
    SELECT last_seq, (SELECT min(id) FROM jobs WHERE chat = $2 AND ended_at IS NULL) AS task_id,
      (SELECT json_agg(m) FROM (SELECT seq, message FROM messages WHERE chat = $2 AND seq > $3 ORDER BY seq) m) AS entries
    FROM chats WHERE user_id = $1 AND id = $2`,
  send: `
    WITH chat AS (
      UPDATE chats SET last_seq = last_seq + 1, updated_at = now()
      WHERE user_id = $1 AND id = $2 AND last_seq = $3 AND NOT EXISTS (SELECT FROM jobs WHERE chat = $2 AND ended_at IS NULL)
      RETURNING id, last_seq
    ), message AS (INSERT INTO messages SELECT id, last_seq, $4 FROM chat),
    job AS (INSERT INTO jobs (chat, payload) SELECT id, $5 FROM chat RETURNING id)
    SELECT last_seq, job.id AS task_id FROM chat, job`,
  search: `
    SELECT id, updated_at, message FROM chats, LATERAL (
      SELECT message FROM messages WHERE chat = chats.id AND message::text ILIKE $2 ORDER BY seq DESC LIMIT 1
    ) m WHERE user_id = $1 ORDER BY updated_at DESC`,
}

export const createChatTables = (postgres) => postgres.query(TABLES)

/** Returns the route's handler for this user, and a function that stores a chat. */
export function postgresRoute(postgres, user_id) {
  const run = async (name, ...values) =>
    (await postgres.query({ name, text: STATEMENTS[name], values: [user_id, ...values] })).rows
  const refuse = (status) => new Response(null, { status })

  async function load(query) {
    const [state] = await run('load', query.get('chat'), query.get('from_seq'))
    return state ? Response.json({ ...state, entries: state.entries ?? [] }) : refuse(403)
  }

  async function send(query, { messages, body }) {
    const message = messages.at(-1)
    if (!(await safeValidateUIMessages({ messages: [message] })).success) return refuse(400)
    const payload = { body, message_id: message.id }
    const [state] = await run('send', query.get('chat'), query.get('seen_seq'), message, payload)
    return state ? Response.json({ ...state, entries: [{ seq: state.last_seq }] }) : refuse(409)
  }

  const search = async ({ query }) => Response.json({ items: await run('search', `%${query}%`), next_cursor: null })

  async function handler(request) {
    const query = new URL(request.url).searchParams
    if (request.method === 'GET') return load(query)
    const body = await request.json()
    return query.get('chat_action') === 'search' ? search(body) : send(query, body)
  }

  return { handler, fill: (chat, messages) => run('fill', chat, JSON.stringify(messages)) }
}
