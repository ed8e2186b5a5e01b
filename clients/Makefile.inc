# The client libraries and the examples. Their own tools build them; "make check" runs their tests.

# The part "default".
client_tests = \
	clients/python/tests/_async/test_calls.py \
	clients/python/tests/_async/test_conformance.py \
	clients/python/tests/_async/test_connections.py \
	clients/python/tests/_sync/test_calls.py \
	clients/python/tests/_sync/test_conformance.py \
	clients/python/tests/_sync/test_connections.py \
	clients/python/tests/test_causes.py \
	clients/python/tests/test_chat_turn.py \
	clients/python/tests/test_contract.py \
	clients/python/tests/test_drafts.py \
	clients/python/tests/test_histories.py \
	clients/python/tests/test_outages.py \
	clients/python/tests/test_overload.py \
	clients/python/tests/test_owners.py \
	clients/python/tests/test_rows.py \
	clients/python/tests/test_silence.py \
	clients/python/tests/test_step_replay.py \
	clients/python/tests/test_step_rules.py \
	clients/python/tests/test_step_vectors.py \
	clients/python/tests/test_steps.py \
	clients/python/tests/test_testing.py \
	clients/python/tests/test_tokens.py \
	clients/python/tests/test_traps.py \
	clients/python/tests/test_worker.py \
	clients/typescript/test/arguments.test.js \
	clients/typescript/test/calls.test.js \
	clients/typescript/test/chat-turn.test.js \
	clients/typescript/test/conformance.test.js \
	clients/typescript/test/drafts.test.js \
	clients/typescript/test/families.test.js \
	clients/typescript/test/histories.test.js \
	clients/typescript/test/hooks.test.js \
	clients/typescript/test/lock.test.js \
	clients/typescript/test/outages.test.js \
	clients/typescript/test/overload.test.js \
	clients/typescript/test/proxies.test.js \
	clients/typescript/test/search.test.js \
	clients/typescript/test/silence.test.js \
	clients/typescript/test/step-replay.test.js \
	clients/typescript/test/step-vectors.test.js \
	clients/typescript/test/steps.test.js \
	clients/typescript/test/testing.test.js \
	clients/typescript/test/witness.test.js \
	clients/typescript/test/worker.test.js \
	tests/cluster/api/test_console_files.py \
	tests/cluster/api/test_fields.py \
	tests/console/test_console.js
EXTRA_DIST += tests/cluster/api/test_console_files.py tests/cluster/api/test_fields.py

# The suite "clients".
clients_tests = \
	clients/python/tests/full/_async/test_methods.py \
	clients/python/tests/full/_sync/test_methods.py \
	clients/python/tests/full/test_chat_langgraph.py \
	clients/python/tests/full/test_chat_pydantic_ai.py \
	clients/python/tests/full/test_chat_route.py \
	clients/python/tests/full/test_chat_workers.py \
	clients/python/tests/full/test_children.py \
	clients/python/tests/full/test_crashes.py \
	clients/python/tests/full/test_dev_node.py \
	clients/python/tests/full/test_example.py \
	clients/python/tests/full/test_failover.py \
	clients/python/tests/full/test_fixtures.py \
	clients/python/tests/full/test_gevent.py \
	clients/python/tests/full/test_langgraph.py \
	clients/python/tests/full/test_langgraph_model.py \
	clients/python/tests/full/test_langgraph_owners.py \
	clients/python/tests/full/test_langgraph_page.py \
	clients/python/tests/full/test_langgraph_runs.py \
	clients/python/tests/full/test_langgraph_store.py \
	clients/python/tests/full/test_many_tasks.py \
	clients/python/tests/full/test_moving.py \
	clients/python/tests/full/test_moving_jobs.py \
	clients/python/tests/full/test_oldest_versions.py \
	clients/python/tests/full/test_openai_agents.py \
	clients/python/tests/full/test_openai_agents_runs.py \
	clients/python/tests/full/test_outage_pages.py \
	clients/python/tests/full/test_outage_sdks.py \
	clients/python/tests/full/test_pydantic_ai.py \
	clients/python/tests/full/test_pydantic_ai_conformance.py \
	clients/python/tests/full/test_pydantic_ai_once.py \
	clients/python/tests/full/test_pydantic_ai_outputs.py \
	clients/python/tests/full/test_recipes.py \
	clients/python/tests/full/test_search.py \
	clients/python/tests/full/test_step_property.py \
	clients/python/tests/full/test_steps.py \
	clients/python/tests/full/test_versions.py \
	clients/python/tests/full/test_worker_batches.py \
	clients/typescript/test/full/ag-ui.test.js \
	clients/typescript/test/full/ai-durable.test.js \
	clients/typescript/test/full/ai-express.test.js \
	clients/typescript/test/full/ai-failures.test.js \
	clients/typescript/test/full/ai-long.test.js \
	clients/typescript/test/full/ai-model.test.js \
	clients/typescript/test/full/ai-outages.test.js \
	clients/typescript/test/full/ai-pages.test.js \
	clients/typescript/test/full/ai-progress.test.js \
	clients/typescript/test/full/ai-python-page.test.js \
	clients/typescript/test/full/ai-python-route.test.js \
	clients/typescript/test/full/ai-python-workers.test.js \
	clients/typescript/test/full/ai-silence.test.js \
	clients/typescript/test/full/ai-stops.test.js \
	clients/typescript/test/full/ai-streams.test.js \
	clients/typescript/test/full/ai.test.js \
	clients/typescript/test/full/busy-worker.test.js \
	clients/typescript/test/full/answers.test.js \
	clients/typescript/test/full/chat-routes.test.js \
	clients/typescript/test/full/chat-search.test.js \
	clients/typescript/test/full/children.test.js \
	clients/typescript/test/full/console-chats.test.js \
	clients/typescript/test/full/example-balancer.test.js \
	clients/typescript/test/full/example-outage.test.js \
	clients/typescript/test/full/example-page.test.js \
	clients/typescript/test/full/example.test.js \
	clients/typescript/test/full/express-session.test.js \
	clients/typescript/test/full/failover.test.js \
	clients/typescript/test/full/integration-types.test.js \
	clients/typescript/test/full/interruptions.test.js \
	clients/typescript/test/full/langgraph-model.test.js \
	clients/typescript/test/full/langgraph-owners.test.js \
	clients/typescript/test/full/langgraph-postgres.test.js \
	clients/typescript/test/full/langgraph-runs.test.js \
	clients/typescript/test/full/langgraph-search.test.js \
	clients/typescript/test/full/langgraph-store.test.js \
	clients/typescript/test/full/langgraph-validation.test.js \
	clients/typescript/test/full/langgraph.test.js \
	clients/typescript/test/full/methods.test.js \
	clients/typescript/test/full/moving-chats.test.js \
	clients/typescript/test/full/moving-jobs.test.js \
	clients/typescript/test/full/moving-stores.test.js \
	clients/typescript/test/full/networks.test.js \
	clients/typescript/test/full/oldest-peers.test.js \
	clients/typescript/test/full/openai-agents-runs.test.js \
	clients/typescript/test/full/openai-agents.test.js \
	clients/typescript/test/full/owners.test.js \
	clients/typescript/test/full/recipes.test.js \
	clients/typescript/test/full/sleep.test.js \
	clients/typescript/test/full/step-counts.test.js \
	clients/typescript/test/full/step-property.test.js \
	clients/typescript/test/full/steps.test.js \
	clients/typescript/test/full/two-users.test.js \
	clients/typescript/test/full/waiting-tasks.test.js \
	clients/typescript/test/full/worker-batches.test.js \
	clients/typescript/test/full/worker-outages.test.js \
	tests/console/full/actions.test.js \
	tests/console/full/dialogs.test.js \
	tests/console/full/failover.test.js \
	tests/console/full/layout.test.js \
	tests/console/full/lists.test.js \
	tests/console/full/questions.test.js \
	tests/console/full/scale.test.js \
	tests/console/full/screens.test.js \
	tests/console/full/sign-in.test.js \
	tests/console/full/text.test.js \
	tests/console/full/updates.test.js \
	tests/console/full/waiting.test.js \
	tests/console/full/ways-in.test.js \
	tests/console/full/writes.test.js \
	tests/faults/platform/test_pauses \
	tests/released/test_clients \
	tests/released/test_helpers \
	tests/released/test_stored_data \
	tests/released/test_unfinished_tasks

# Of the suite "deploy". These read pages, and CI omits them. A pass of "clients" outlasts a change to a page, so they cannot be there.
client_page_tests = \
	clients/python/tests/full/test_langgraph_postgres.py \
	clients/python/tests/full/test_package.py \
	clients/typescript/test/full/ai-versions.test.js \
	clients/typescript/test/full/copilotkit.test.js \
	clients/typescript/test/full/next.test.js \
	clients/typescript/test/full/package.test.js \
	clients/typescript/test/full/runners.test.js

# Without what npm and the compiler have put there.
dist-hook: dist-commit
	into=$$(cd '$(distdir)' && pwd) && cd $(top_srcdir) && find clients examples tests/console \( -name node_modules -o -name dist -o -name __pycache__ \) -prune -o \
		-type f ! -name '*.tgz' ! -name '*.log' ! -name '*.trs' -print | tar -cf - -T - | tar -xf - --skip-old-files -C "$$into"
