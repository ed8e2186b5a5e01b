"""A real node serves the console. tests/console checks its screens in a browser."""

import re
from pathlib import Path
from urllib.request import ProxyHandler, build_opener

from cluster import PATIENCE_S, Cluster

SOURCE = Path(__file__).parents[3] / "api/console"


def get(url):
    with build_opener(ProxyHandler({})).open(url, timeout=PATIENCE_S) as response:
        return response.read()


def test_a_node_serves_each_file():
    files = [path for path in SOURCE.rglob("*") if path.suffix in (".js", ".css", ".svg")]
    assert SOURCE / "main.js" in files
    with Cluster(1) as cluster:
        url = cluster.endpoints[0]
        folder = re.search(r'src="(\w+)/main\.js"', get(url).decode())[1]
        for path in files:
            assert get(f"{url}/ui/{folder}/{path.relative_to(SOURCE)}") == path.read_bytes(), path
