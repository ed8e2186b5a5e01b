-- For psql: stores :sessions sessions with 8 short events each.
INSERT INTO sessions (ns, id, agent_id, user_id, last_seq)
    SELECT 1, session_of(n), 'bench-chat', user_of(n), 8 FROM generate_series(0, :sessions - 1) n;
INSERT INTO events (session, seq, type, data)
    SELECT n, seq, 'question', data_of(substr(words, 40 * seq, 40))::json
    FROM generate_series(1, :sessions) n,
        LATERAL (SELECT words FROM texts WHERE number = 1 + n % :texts OFFSET 0) t,
        LATERAL generate_series(1, 8 + 0 * n) seq; -- The mention of n keeps the events of a session together.
VACUUM (FREEZE, ANALYZE) sessions, events, texts;
