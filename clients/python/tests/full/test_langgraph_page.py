"""The code of docs/langgraph.md, as it is printed."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from cluster import PATIENCE_S, Cluster, until
from holdfast_client.langgraph import HoldfastSaver

PACKAGE = Path(__file__).parents[2]


@pytest.fixture
def program(tmp_path):
    blocks = re.findall(r"```python\n(.*?)```", (PACKAGE / "docs/langgraph.md").read_text(), re.S)
    path = tmp_path / "page.py"
    path.write_text("\n".join(blocks))
    return path


def test_the_code_runs(program):
    # Without LangChain's variables, with which it sends traces to its makers.
    env = {name: value for name, value in os.environ.items() if not name.startswith("LANG")}
    with Cluster(size=1) as cluster:
        hf = cluster.client()
        env |= {"HOLDFAST_ENDPOINTS": cluster.endpoints[0], "PYTHONPATH": str(PACKAGE / "src")}
        hf.tasks.create("janitor")
        page = subprocess.Popen([sys.executable, program], env=env, stdout=subprocess.PIPE)
        try:
            # Each of the page's two workers runs until it gets SIGTERM.
            for agent_id, result in [("assistant", "That is all."), ("janitor", 0)]:
                tasks = hf.tasks.list(agent_id=agent_id)
                [task, *_] = until(lambda tasks=tasks: tasks.to_list() or page.poll())
                assert hf.tasks.wait(task.id, wait_ms=PATIENCE_S * 1000).result == result
                page.terminate()
            output, _ = page.communicate(timeout=PATIENCE_S)
        finally:
            page.kill()
        assert page.returncode == 0
        assert re.fullmatch(r"I have read 1\.\nchat-7 ada 2\d{3}-.*\n", output.decode())
        assert hf.schedules.get("idle-threads")
        thread = HoldfastSaver(hf).get({"configurable": {"thread_id": "chat-7"}})
        texts = [each.text for each in thread["channel_values"]["messages"]]
        assert texts == ["Hello", "I have read 1.", "And then?", "That is all."]
