-- For pgbench: removes the tasks that ended a minute ago. They end in about the order of their ids, so this needs no index.
DELETE FROM tasks WHERE id < (SELECT id FROM tasks WHERE ended_at IS NULL OR ended_at > now() - interval '60 s' ORDER BY id LIMIT 1);
\sleep 1 s
