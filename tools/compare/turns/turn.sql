-- For pgbench: one turn. :n counts the turns of this client from 0, and there were :sessions sessions before the round.
\if :n % 50 = 0
\set text random(1, :texts)
SELECT data_of(left(words, 200)) AS question, data_of(right(words, 2048)) AS answer FROM texts WHERE number = :text \gset
\endif
-- Every tenth turn begins a session, and the others continue one of the newest 20 000.
\set turn :n * :clients + :client_id
\set n :n + 1
\set s :sessions + :turn / 10
\set s CASE WHEN :turn % 10 = 0 THEN :s ELSE :s - random(1, least(:s, 20000)) END
SELECT ask(ordered_uuid(), session_of(:s), user_of(:s), :question);
SELECT * FROM poll(:client_id) \gset
-- A task that no poll has found stays in the queue for a later turn.
\if :task > 0
SELECT seq, id, type, data, created_at FROM events
    WHERE session = (SELECT number FROM sessions WHERE ns = 1 AND id = :session) ORDER BY seq DESC LIMIT 20;
SELECT answer(ordered_uuid(), :session, :task, :task_epoch, ordered_uuid(), :answer);
\endif
