"""One chat turn on three real nodes, while the leader is killed."""

import threading
from contextlib import closing

from cluster import Cluster


def test_a_chat_turn_survives_the_death_of_the_leader():
    shown = {text: threading.Event() for text in ("Hello, ", "Hello, Ada")}

    def write(task):
        draft = task.draft()
        draft.add("Hello, ")
        shown["Hello, "].wait()
        cluster.stop_node(cluster.leader())
        draft.add(task.payload)
        shown["Hello, Ada"].wait()
        answer = {"id": draft.id, "type": "answer", "data": "".join(draft.parts)}
        task.effects.sessions.append(task.session_id, [answer])

    with Cluster() as cluster:
        hf = cluster.client()
        worker = hf.worker("writer", write)
        serving = threading.Thread(target=worker.run, daemon=True)
        serving.start()
        with hf.transaction() as tx:
            tx.sessions.append("chat", [{"type": "question", "data": "Ada"}], create={})
            tx.tasks.create("writer", id="turn", session_id="chat", payload="Ada")

        with closing(hf.sessions.view("chat")) as view:
            for snapshot in view:
                for parts in snapshot.drafts.values():
                    shown["".join(parts)].set()
                if any(
                    task.status not in ("queued", "running") for task in snapshot.tasks.values()
                ):
                    break
        task = hf.tasks.wait("turn")
        assert (task.status, task.attempt, task.error) == ("succeeded", 1, None)
        assert [event.data for event in snapshot.events] == ["Ada", "Hello, Ada"]
        assert (list(snapshot.events), snapshot.drafts) == (
            hf.sessions.events("chat").to_list(),
            {},
        )
        worker.close()
        serving.join()
