"""As memories.mjs. Usage: python memories.py begin|finish PREFIX"""

import sys

from holdfast_client import Holdfast, encode_vector
from holdfast_client.langgraph import HoldfastStore

phase, prefix = sys.argv[1:3]
VECTORS = {"north": [0, 0.5], "slope": [0.4, 0.3], "south": [0, -2]}


def embed(texts):
    return [VECTORS[text] for text in texts]


def ranking(rows):
    return [f"{row.key.split('/')[-1]} {row.score:.2f}" for row in rows]


hf = Holdfast()
index = {"model": "compass", "dims": 2, "embed": embed, "fields": ["texts[*]"]}
store = HoldfastStore(hf, index=index)
if phase == "begin":
    namespace = (prefix, "py")
    for text, vector in VECTORS.items():
        hf.items.put(f"{prefix}/py/{text}", {"compass": encode_vector(vector)})
    store.put(namespace, "one", {"texts": ["slope"]})
    store.put(namespace, "several", {"texts": ["south", "north"]})
    store.put(namespace, "titled", {"texts": ["north"], "title": "south"}, index=["title"])
    store.put(namespace, "hidden", {"texts": ["north"]}, index=False)
else:
    for writer in "js", "py":
        namespace = (prefix, writer)
        own = f"{prefix}/{writer}/"
        items = hf.items.search(prefix=own, field="compass", vector=VECTORS["north"]).items
        assert ranking(items) == ["north 1.00", "slope 0.60", "south -1.00"], items
        found = store.search(namespace, query="north")
        assert ranking(found) == ["several 1.00", "one 0.60", "titled -1.00"], found
        assert found[0].value == {"texts": ["south", "north"]}, found
        assert store.reindex(namespace) == 0
