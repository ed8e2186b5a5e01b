"""The program for memories in docs/moving.md, with a real PostgresStore."""

import re
import subprocess

import pytest
from langgraph.store.base import PutOp
from langgraph.store.memory import InMemoryStore
from langgraph.store.postgres import PostgresStore

from cluster import erase
from holdfast_client import HoldfastError
from holdfast_client.langgraph import HoldfastStore
from langgraph_lib import PACKAGE
from relay import Relay

[PROGRAM] = re.findall(r"```python\n(.*?)```", (PACKAGE / "../../docs/moving.md").read_text(), re.S)


def run_program(name):
    variables = {"__name__": name}
    exec(PROGRAM, variables)
    return variables


def content_of(store):
    return {(item.namespace, item.key): item.value for item in store.search((), limit=1000)}


@pytest.fixture
def source(monkeypatch):
    command = [PACKAGE / "../../tests/lib/shell/postgres-on-socket"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        url = server.stdout.readline().decode().strip()
        assert url, "PostgreSQL did not start"
        monkeypatch.setenv("DATABASE_URL", url)
        with PostgresStore.from_conn_string(url) as source:
            source.setup()
            yield source


def test_an_interrupted_copy_continues(cluster, hf, source, monkeypatch, capsys):
    # More than the default limits for results and namespaces. A batch has one time.
    source.batch([PutOp(("users", "ada"), f"{i}", {"text": f"Grüße {i}"}) for i in range(30)])
    source.batch([PutOp(("users", "ada", f"{i}"), "a/b", {"l": [i, None]}) for i in range(100)])
    source.put(("users",), "count", {"n": 1})  # It belongs to no user.
    for key in "bca":
        source.put(("shared",), key, {"key": key})
    target = HoldfastStore(hf)
    monkeypatch.setenv("HOLDFAST_NAMESPACE", hf.namespace)
    with Relay(cluster.endpoints[0]) as relay:
        relay.refuses = lambda request: b'"a/b"' in request.body
        monkeypatch.setenv("HOLDFAST_ENDPOINTS", relay.endpoint)
        with pytest.raises(HoldfastError):
            run_program("__main__")
    assert len(content_of(target)) == 34

    monkeypatch.setenv("HOLDFAST_ENDPOINTS", cluster.endpoints[0])
    copy = run_program("__main__")["copy"]
    assert capsys.readouterr().out == "134 memories\n"
    original = content_of(source)
    assert content_of(target) == original
    times = [target.get(("shared",), key).updated_at for key in "bca"]
    assert times == sorted(times)

    source.conn.execute("TRUNCATE store")
    assert copy(target, source) == 134
    assert content_of(source) == original
    erase(hf, "ada")
    assert len(content_of(target)) == 4

    with pytest.raises(SystemExit, match="already copied: the item copied/memories exists"):
        run_program("__main__")
    assert len(content_of(target)) == 4


def test_a_second_run_embeds_only_changes_and_a_full_result_is_an_error(hf):
    texts = []

    def embed(batch):
        texts.extend(batch)
        return [[1.0, 0.0] for _ in batch]

    copy = run_program("copy_memories")["copy"]
    source = InMemoryStore()
    target = HoldfastStore(hf, index={"model": "m", "dims": 2, "embed": embed, "fields": ["text"]})
    for key, text in ["aA", "bB", "aC"]:
        source.put(("shared",), key, {"text": text})
        copy(source, target, limit=3)
    assert texts == list("ABC")
    assert content_of(target) == content_of(source)
    with pytest.raises(RuntimeError, match="raise the limit"):
        copy(source, target, limit=2)
