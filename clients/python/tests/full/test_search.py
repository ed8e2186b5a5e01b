"""Searches by meaning: the client, the store, and the manual's example with a real model."""

import array
import asyncio
import json
import re
import subprocess

import numpy as np
import pytest
from langgraph.store.base import PutOp

from cluster import rounds
from holdfast_client import Conflict, Holdfast, InvalidArgument, encode_vector
from holdfast_client.langgraph import HoldfastStore
from langgraph_lib import PACKAGE
from relay import Relay

CLUSTER = {"size": 3}
NS = ("notes",)
TOP = PACKAGE / "../.."


def letters(texts):
    return [[text.count(letter) + 0.01 for letter in "abc"] for text in texts]


def index_of(**more):
    return {"model": "m", "dims": 3, "embed": letters, "fields": ["text"], **more}


def keys(found):
    return [each.key for each in found]


def test_any_sequence_of_numbers_is_a_vector():
    numbers = [127, -0.5, 0.5, -1.5]
    for kind in list, tuple, np.float32, lambda x: array.array("f", x), lambda x: [*np.float32(x)]:
        assert encode_vector(kind(numbers)) == "fwAB/w=="
    invalid = [[], [0], [np.nan], [1e200], [10**400], [True], ["1"], "1", b"1", {1}, None]
    for vector in [*invalid, np.ones((1, 1)), [1] * 4097]:
        with pytest.raises(InvalidArgument):
            encode_vector(vector)


def test_items_are_searched(hf):
    for key, value in {"a": [3, 4], "b": encode_vector([1, 0]), "c": None, "d": [1]}.items():
        hf.items.put(f"m/{key}", {"v": value})
    asked = {"prefix": "m/", "field": "v", "vector": np.array([2.0, 0])}
    found = hf.items.search(**asked, skip_invalid=True, limit=None)
    assert [(row.key, row.score) for row in found.items] == [("m/b", 1), ("m/a", 0.6)]
    assert (found.scanned, found.skipped, found.items[1].value) == (4, 2, {"v": [3, 4]})
    with pytest.raises(Conflict) as caught:
        hf.items.search(**asked)
    assert caught.value.key == "m/d"


async def test_a_query_ranks_filters_and_pages(hf):
    calls = []

    async def embed(texts):
        calls.append(texts)
        return letters(texts)

    store = HoldfastStore(hf, index=index_of(embed=embed))
    texts = {"a": "aaa", "ab": "aab", "b": "bbb", "twin": "bbb", "blank": " "}
    puts = [PutOp(NS, key, {"text": text, "size": len(key)}) for key, text in texts.items()]
    await store.abatch([*puts, PutOp(NS, "hidden", {"text": "a"}, index=False)])
    assert calls == [["aaa", "aab", "bbb"]]
    found = await store.asearch(NS, query="aaa")
    assert keys(found) == ["a", "ab", "b", "twin"]
    assert found[0].score > 0.99
    assert keys(await store.asearch(NS, query="a", filter={"size": 1}, offset=1, limit=499)) == [
        "b"
    ]
    assert await store.asearch(NS, query="a", limit=0) == []
    with pytest.raises(InvalidArgument):
        await store.asearch(NS, query="a", offset=1, limit=500)
    assert await store.areindex(NS) == 0


def test_a_wrong_model_or_configuration_writes_nothing(hf):
    for wrong in {"dims": 4}, {"embed": lambda _: []}, {"model": "m" * 129}, {"model": None}:
        with pytest.raises(InvalidArgument):
            HoldfastStore(hf, index=index_of(**wrong)).put(NS, "k", {"text": "a"})
    assert list(hf.items.list()) == []


def test_reindex_embeds_what_lacks_vectors_and_leaves_what_changes_meanwhile(hf):
    plain = HoldfastStore(hf)
    changes = [PutOp(NS, "k0", {"text": "c"}), PutOp(NS, "k1", None)]

    def embed(texts):
        plain.batch(changes)
        changes.clear()
        return letters(texts)

    plain.batch(PutOp(NS, f"k{i}", {"text": "b"}) for i in range(101))
    plain.put((*NS, "below"), "own", {"text": "b", "title": "a"}, index=["title"])
    plain.put(NS, "hidden", {"text": "a"}, index=False)
    store = HoldfastStore(hf, index=index_of(embed=embed))
    assert [store.reindex(NS) for _ in range(3)] == [101, 1, 0]
    assert [keys(store.search(NS, query=query, limit=1)) for query in "ac"] == [["own"], ["k0"]]


def test_reindex_embeds_what_had_none_of_the_earlier_fields(hf):
    wrong, right = (
        HoldfastStore(hf, index=index_of(fields=[name])) for name in ("text", "content")
    )
    wrong.put(NS, "found", {"content": "a"})
    wrong.put(NS, "hidden", {"content": "a"}, index=False)
    wrong.put(NS, "other", {"number": 1})
    assert [right.reindex(NS), right.reindex(NS)] == [1, 0]
    assert keys(right.search(NS, query="a")) == ["found"]


async def test_reindex_embeds_one_at_a_time_after_an_error_and_names_the_rejected_memory(hf):
    calls = []

    def embed(texts):
        calls.append("".join(texts))
        if len(texts) > 1 or texts == ["b"]:
            raise OverflowError
        return letters(texts)

    HoldfastStore(hf).batch(PutOp(NS, key, {"text": key}) for key in "abcd")
    store = HoldfastStore(hf, index=index_of(embed=embed))
    for reindex in store.areindex, lambda namespace: asyncio.to_thread(store.reindex, namespace):
        with pytest.raises(OverflowError, match=r"the memory 'b' in \('notes',\)"):
            await reindex(NS)
    assert calls == ["abcd", "a", "b", "bcd", "b"]
    store.put(NS, "b", {"text": "b"}, index=False)
    assert (store.reindex(NS), sorted(keys(store.search(NS, query="a")))) == (2, ["a", "c", "d"])


def put_all(hf, texts):
    HoldfastStore(hf, user=lambda _: "ann").batch(PutOp(NS, text, {"text": text}) for text in texts)


async def test_searches_embed_the_matching_memories_that_lack_vectors_and_keep_their_user(hf):
    calls = []

    def embed(texts):
        calls.append("".join(texts))
        return letters(texts)

    put_all(hf, "abc")
    store = HoldfastStore(hf, index=index_of(embed=embed))
    assert keys(store.search(NS, query="aa", filter={"text": "b"})) == ["b"]
    for query in "aa", "cc":
        assert keys(await store.asearch(NS, query=query, limit=1)) == [query[0]]
    assert calls == ["aa", "b", "aa", "ac", "cc"]
    assert {row.user_id for row in hf.items.list()} == {"ann"}


def test_a_search_fails_if_it_would_embed_more_than_1000_memories_or_cannot_write(cluster, hf):
    put_all(hf, ["a", *(f"b{i}" for i in range(1000))])
    store = HoldfastStore(hf, index=index_of())
    with pytest.raises(RuntimeError, match="omit 1001 memories that lack vector:m: call reindex"):
        store.search(NS, query="a")
    store.delete(NS, "b0")
    with Relay(cluster.endpoints[0]) as relay:
        relay.refuses = lambda request: request.method == "PATCH"
        reader = HoldfastStore(Holdfast([relay.endpoint], namespace=hf.namespace), index=index_of())
        with pytest.raises(RuntimeError, match=r"omit 1000 .* cannot write them: call reindex"):
            reader.search(NS, query="a")
    assert keys(store.search(NS, query="a", limit=1)) == ["a"]


def test_a_search_omits_a_memory_whose_text_the_model_rejects_and_fails_for_any_other_error(hf):
    refusal = ValueError()

    def embed(texts):
        if "b" in texts:
            raise OverflowError from refusal
        return letters(texts)

    put_all(hf, "abc")
    store = HoldfastStore(hf, index=index_of(embed=embed))
    refusal.status_code = 503
    with pytest.raises(OverflowError):
        store.search(NS, query="c")
    refusal.status_code = 400
    with pytest.warns(UserWarning, match="omitted 1 memories.*reindex"):
        assert keys(store.search(NS, query="c")) == ["c", "a"]
    for status in 413, 422:
        refusal.status_code = status
        assert keys(store.search(NS, query="c")) == ["c", "a"]


async def test_the_model_gets_16_calls_at_a_time_and_delays_no_other_call(hf):
    calls, is_full, released = [], asyncio.Event(), asyncio.Event()

    async def embed(texts):
        calls.append(texts)
        if len(calls) == 16:
            is_full.set()
        await released.wait()
        return letters(texts)

    store = HoldfastStore(hf, index=index_of(embed=embed))
    puts = [store.aput(NS, str(i), {"text": "a"}) for i in range(16)]
    waiting = asyncio.gather(*puts, store.asearch(NS, query="a"))
    async with asyncio.timeout(60):
        await is_full.wait()
        assert (await store.aget(NS, "0"), len(calls)) == (None, 16)
    released.set()
    await waiting
    assert len(calls) == 17


def test_the_filters_of_a_query_are_those_of_a_scan(hf):
    cases = json.loads((PACKAGE / "../typescript/test/lib/store-filters.json").read_text())
    store = HoldfastStore(hf, index=index_of(fields=None))
    store.batch(PutOp(NS, key, value) for key, value in cases["memories"].items())
    for case in cases["searches"]:
        assert sorted(keys(store.search(NS, query="a", filter=case["filter"]))) == case["keys"]


@pytest.fixture(scope="module")
def example(cluster):
    """The variables of the manual's program. It downloads its model from Hugging Face."""
    [code] = re.findall(r"(?s)```python\n(.*?)```", (TOP / "docs/search.md").read_text())
    printed = []
    variables = {"print": printed.append}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOLDFAST_ENDPOINTS", ",".join(cluster.endpoints))
        exec(code, variables)
    assert printed == ["You said: I have green tea every morning."]
    return variables


def test_an_agent_recalls_a_fact_in_a_new_thread_through_a_killed_leader(cluster, example):
    example["say"]("saturday", "I work as a nurse.")
    leader = cluster.leader()
    cluster.stop_node(leader)
    assert example["say"]("sunday", "What is my job?") == "You said: I work as a nurse."
    cluster.start_node(leader)


def test_compact_vectors_find_the_true_nearest(hf, example):
    """The sentences are those of a released manual, so they never change."""
    grep = ["git", "-C", TOP, "grep", "-h", "", "89624fe8", "--", "docs/*.md"]
    manual = subprocess.check_output(grep, text=True).replace("\n", " ")
    sentences = [*dict.fromkeys(re.findall(r"[A-Z][a-z ,']{40,100}\.", manual))]
    del sentences[rounds(400, 1200) :]
    vectors = np.array(example["embed"](sentences))
    vectors /= np.linalg.norm(vectors, axis=1, keepdims=True)
    queries = vectors[::4]
    stored = np.delete(vectors, np.s_[::4], axis=0)
    for i, vector in enumerate(stored):
        hf.items.put(f"m/{i}", {"v": encode_vector(vector)})
    n_found = 0
    for query in queries:
        nearest = {f"m/{i}" for i in np.argsort(stored @ query)[-10:]}
        n_found += len(
            nearest & {*keys(hf.items.search(prefix="m/", field="v", vector=query).items)}
        )
    print(f"recall: {n_found} of {10 * len(queries)}, among {len(stored)} sentences")
    assert len(queries) >= 100
    assert n_found >= 0.99 * 10 * len(queries)
