-- The chat turns of holdfast-bench in PostgreSQL, for tools/bench-compare turns. Each of the four steps of a turn is one
-- prepared statement and one round trip. The indexes serve the same lists as those of Holdfast, except for sessions by
-- agent and status, and tasks by agent. There is no log of changes.
CREATE TABLE sessions (
    ns int NOT NULL,
    id uuid NOT NULL,
    number bigint GENERATED ALWAYS AS IDENTITY,
    agent_id text,
    user_id uuid,
    state jsonb NOT NULL DEFAULT '{}',
    last_seq bigint NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now(),
    updated_at timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (ns, id)
) WITH (fillfactor = 85);
CREATE INDEX ON sessions (ns, user_id, updated_at);
CREATE INDEX ON sessions (ns, updated_at);

CREATE TABLE events (
    session bigint NOT NULL,
    seq bigint NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now(),
    id uuid,
    type text NOT NULL,
    data json COMPRESSION lz4 NOT NULL,
    PRIMARY KEY (session, seq)
);
ALTER TABLE events ALTER data SET STORAGE MAIN; -- An answer is compressed, and stays in its row.
CREATE UNIQUE INDEX ON events (session, id) WHERE id IS NOT NULL;

CREATE TABLE tasks (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    ns int NOT NULL,
    agent_id text NOT NULL,
    session_id uuid,
    user_id uuid,
    status smallint NOT NULL DEFAULT 0, -- 0: queued, 1: running, 2: succeeded
    epoch int NOT NULL DEFAULT 0,
    worker int,
    created_at timestamptz NOT NULL DEFAULT now(),
    lease_until timestamptz,
    ended_at timestamptz
) WITH (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 20000);
CREATE INDEX ON tasks (ns, agent_id, id) WHERE status = 0;
CREATE INDEX ON tasks (ns, session_id, id);
CREATE INDEX ON tasks (ns, user_id, id);

CREATE TABLE responses (
    ns int NOT NULL,
    key uuid NOT NULL, -- The idempotency key.
    request_hash bigint NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now(),
    response bigint[] NOT NULL,
    PRIMARY KEY (ns, key)
);
CREATE INDEX ON responses USING brin (created_at);

-- pgbench cannot make text or ids, so it gets them from here.
CREATE TABLE texts (number int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, words text NOT NULL);
CREATE FUNCTION data_of(words text) RETURNS text IMMUTABLE LANGUAGE sql RETURN '{"text":"' || words || '"}';
CREATE FUNCTION session_of(n bigint) RETURNS uuid IMMUTABLE LANGUAGE sql
    RETURN (lpad(to_hex(1700000000000 + 10 * n), 12, '0') || right(md5(n::text), 20))::uuid;
CREATE FUNCTION user_of(n bigint) RETURNS uuid IMMUTABLE LANGUAGE sql
    RETURN md5((abs(hashint8(n)::bigint) % 1000000)::text)::uuid;
CREATE FUNCTION ordered_uuid() RETURNS uuid LANGUAGE sql
    RETURN (lpad(to_hex((date_part('epoch', now()) * 1000)::bigint), 12, '0') || right(md5(random()::text), 20))::uuid;

CREATE FUNCTION ask(k uuid, s uuid, u uuid, message text) RETURNS bigint[] LANGUAGE plpgsql AS $$
DECLARE
    known bigint[];
    n bigint;
    new_seq bigint;
    task bigint;
BEGIN
    SELECT response INTO known FROM responses WHERE ns = 1 AND key = k;
    IF FOUND THEN RETURN known; END IF;
    INSERT INTO sessions (ns, id, agent_id, user_id, last_seq) VALUES (1, s, 'bench-chat', u, 1)
        ON CONFLICT (ns, id) DO UPDATE SET last_seq = sessions.last_seq + 1, updated_at = now()
        RETURNING number, last_seq INTO n, new_seq;
    INSERT INTO events (session, seq, type, data) VALUES (n, new_seq, 'question', message::json);
    INSERT INTO tasks (ns, agent_id, session_id, user_id) VALUES (1, 'bench-chat', s, u) RETURNING id INTO task;
    INSERT INTO responses (ns, key, request_hash, response) VALUES (1, k, hashtextextended(message, 0), ARRAY[new_seq, task]);
    RETURN ARRAY[new_seq, task];
END $$;

-- Takes the oldest queued task whose session has no older unfinished one. The task is 0 if there is none.
CREATE FUNCTION poll(who int, OUT task bigint, OUT task_epoch int, OUT session uuid) LANGUAGE plpgsql AS $$
BEGIN
    UPDATE tasks SET status = 1, epoch = epoch + 1, worker = who, lease_until = now() + '60 s' WHERE id = (
        SELECT id FROM tasks t WHERE ns = 1 AND agent_id = 'bench-chat' AND status = 0 AND NOT EXISTS (
            SELECT FROM tasks o WHERE o.ns = 1 AND o.session_id = t.session_id AND o.id < t.id AND o.status < 2 OFFSET 0)
        ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id, epoch, session_id INTO task, task_epoch, session;
    IF NOT FOUND THEN SELECT 0, 0, session_of(0) INTO task, task_epoch, session; END IF;
END $$;

CREATE FUNCTION answer(k uuid, s uuid, task bigint, task_epoch int, event uuid, message text) RETURNS bigint[]
LANGUAGE plpgsql AS $$
DECLARE
    known bigint[];
    n bigint;
    new_seq bigint;
BEGIN
    SELECT response INTO known FROM responses WHERE ns = 1 AND key = k;
    IF FOUND THEN RETURN known; END IF;
    UPDATE sessions SET last_seq = last_seq + 1, updated_at = now() WHERE ns = 1 AND id = s
        RETURNING number, last_seq INTO n, new_seq;
    INSERT INTO events (session, seq, id, type, data) VALUES (n, new_seq, event, 'answer', message::json);
    UPDATE tasks SET status = 2, ended_at = now() WHERE id = task AND epoch = task_epoch AND status = 1;
    IF NOT FOUND THEN RAISE 'the task is no longer held'; END IF;
    INSERT INTO responses (ns, key, request_hash, response) VALUES (1, k, hashtextextended(message, 0), ARRAY[new_seq, task]);
    RETURN ARRAY[new_seq, task];
END $$;
