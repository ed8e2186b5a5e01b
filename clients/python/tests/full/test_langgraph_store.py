"""HoldfastStore against a node, beside InMemoryStore, and together with the TypeScript store."""

import asyncio
import copy
import json
import operator
import random
import subprocess
from typing import Annotated, TypedDict

import pytest
from langgraph.config import get_store
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.store.base import GetOp, ListNamespacesOp, PutOp, SearchOp
from langgraph.store.memory import InMemoryStore
from langgraph.types import Send

from cluster import erase, rounds, until
from holdfast_client import Holdfast, HoldfastError, InvalidArgument
from holdfast_client.langgraph import HoldfastStore
from langgraph_lib import MIB, ODD_NAMES, PACKAGE, keys_of, run_page
from relay import Relay

TYPESCRIPT = PACKAGE.parent / "typescript"
NS = ("notes",)


@pytest.fixture
def store(hf):
    return HoldfastStore(hf)


@pytest.fixture
def relay(cluster, hf):
    with Relay(cluster.endpoints[0]) as relay:
        client = Holdfast([relay.endpoint], namespace=hf.namespace, consistency="stale")
        relay.store = HoldfastStore(client)
        yield relay


def keys(memories):
    return [memory.key for memory in memories]


def contents(memories):
    return {(each.namespace, each.key): each.value for each in memories if each is not None}


def test_the_code_of_the_manual_shares_memories_between_threads(cluster, hf):
    output = run_page("langgraph-store", cluster.endpoints[0], hf.namespace)
    assert output == (0, ["Memories: 1", "Memories: 2"])
    erase(hf, "ada")
    assert keys_of(hf) == []


def test_an_erasure_deletes_only_the_memories_of_its_user(hf):
    store = HoldfastStore(hf, user=lambda labels: labels[1] if labels[1:] else None)
    namespaces = [NS, (*NS, "auth0|1"), (*NS, "auth0|1", "x"), (*NS, "bob")]
    for version in range(2):
        store.batch(PutOp(namespace, "k", {"version": version}) for namespace in namespaces)
    erase(hf, "auth0|1")
    assert store.list_namespaces() == [NS, (*NS, "bob")]


@pytest.mark.parametrize("is_async", [False, True])
def test_a_store_without_the_option_user_refuses_a_put_in_the_run_of_a_user(hf, store, is_async):
    def remember(store, user_id):
        def node(_):
            get_store().put(NS, user_id or "nobody", {})

        async def anode(_):
            await get_store().aput(NS, user_id or "nobody", {})

        builder = StateGraph(MessagesState).add_node("node", anode if is_async else node)
        graph = builder.add_edge(START, "node").compile(store=store)
        given = {"messages": []}, {"configurable": {"user_id": user_id}}
        return asyncio.run(graph.ainvoke(*given)) if is_async else graph.invoke(*given)

    with pytest.raises(InvalidArgument) as refusal:
        remember(store, "ada")
    assert refusal.value.argument == "user"
    remember(store, None)
    remember(HoldfastStore(hf, user=None), "bob")
    assert sorted(keys(store.search(NS))) == ["bob", "nobody"]


def test_reindex_gives_memories_the_user_that_they_lack_and_changes_no_other_user(hf, store):
    hers, value = (*NS, "ada"), {"none": None}
    store.batch([PutOp(NS, "shared", {}), *(PutOp(hers, f"k{i}", value) for i in range(501))])
    HoldfastStore(hf, user=lambda _: "bob").put(hers, "his", {})
    with pytest.raises(InvalidArgument, match="index or user is required"):
        store.reindex(NS)
    store = HoldfastStore(hf, user=lambda labels: labels[1] if labels[1:] else None)
    assert [store.reindex(()), asyncio.run(store.areindex(()))] == [501, 0]
    assert store.get(hers, "k0").value == value
    erase(hf, "ada")
    assert sorted(keys(store.search(NS))) == ["his", "shared"]


@pytest.mark.parametrize("seed", range(rounds(2, 20)))
def test_random_operations_agree_with_the_in_memory_store(store, seed):
    choice = random.Random(seed).choice
    model = InMemoryStore()

    def labels(least, *more):
        names = ["a", "ab", "a b", "é" * 40, *more]
        return tuple(choice(names) for _ in range(choice(range(least, 4))))

    for _ in range(100):
        value = choice([None, *({"n": n, "inner": {"odd": n % 2}} for n in range(3))])
        bound = {choice(["$eq", "$ne", "$gt", "$gte", "$lt", "$lte"]): 1}
        ops = [
            PutOp(labels(1), choice("ab"), value),
            GetOp(labels(1), choice("ab")),
            SearchOp(labels(0), choice([None, {"n": bound}, {"inner": {"odd": 1}}]), 1000),
        ]
        got, wanted = store.batch(ops), model.batch(ops)
        assert contents(got[:2]) == contents(wanted[:2])
        assert contents(got[2]) == contents(wanted[2])

        rebuilt = InMemoryStore()  # The model also lists namespaces without memories.
        rebuilt.batch([PutOp(*place, {}) for place in contents(model.search((), limit=1000))])
        options = {"prefix": labels(0, "*"), "suffix": labels(0, "*")[:1], "limit": choice([2, 99])}
        options |= {"max_depth": choice([None, 1, 2]), "offset": choice([0, 1])}
        assert store.list_namespaces(**options) == rebuilt.list_namespaces(**options)


def test_filters(store):
    cases = json.loads((TYPESCRIPT / "test/lib/store-filters.json").read_bytes())
    store.batch(PutOp(NS, *memory) for memory in cases["memories"].items())
    for case in cases["searches"]:
        for limit in 500, 501:  # The node filters, or the client.
            assert keys(store.search(NS, filter=case["filter"], limit=limit)) == case["keys"], case
    assert keys(store.search(NS, filter={"n": {"$in": (1, 2)}})) == ["one"]


def test_a_batch_reads_first_and_writes_one_transaction(store, relay):
    store.put(NS, "k", {"n": 0})
    puts = [PutOp(NS, "k", None), PutOp(NS, "k", {"n": 2}), PutOp(NS, "missing", None)]
    puts += [PutOp(("more",), str(i), {}) for i in range(254)]
    *_, got, [found], listed = relay.store.batch(
        [*puts, GetOp(NS, "k"), SearchOp(()), ListNamespacesOp()]
    )
    assert (got.value, found.value, listed) == ({"n": 0}, {"n": 0}, [NS])
    assert store.get(NS, "k").value == {"n": 2}
    *reads, _ = relay.take_requests()
    assert ["stale" in read.path for read in reads] == [False] * 3

    relay.store.batch([*puts, PutOp(NS, "one more", {})])
    assert len(relay.take_requests()) == 2


def test_a_search_sorts_and_filters_all_pages(store):
    store.batch(PutOp(NS, f"{i:04}", {"n": i}) for i in range(1100))
    old, [newest] = store.get(NS, "0700"), store.search(NS, limit=1)

    def is_updated():
        store.put(NS, "0700", old.value)
        return store.get(NS, "0700").updated_at > newest.updated_at

    until(is_updated)
    everything = store.search(NS, limit=2000)
    assert (len(everything), everything[0].key) == (1100, "0700")
    assert everything[0].created_at == old.created_at
    wanted = [each for each in everything if each.value["n"] > 600][2:5]
    assert store.search(NS, filter={"n": {"$gt": 600}}, offset=2, limit=3) == wanted
    assert store.search(NS, limit=0) == []


def test_a_search_for_up_to_500_memories_is_one_request_in_the_order_of_a_scan(store, relay):
    store.batch(PutOp((*NS, f"{i % 3}"), f"k{' ' * (i % 2)}{i}", {"n": i}) for i in range(600))
    scanned = relay.store.search(NS, limit=501)
    assert {each.method for each in relay.take_requests()} == {"GET"}
    assert relay.store.search(NS, offset=490) == scanned[490:500]
    assert [each.path.rpartition("/search/")[2][:5] for each in relay.take_requests()] == ["items"]
    too_many_members = dict.fromkeys(map(str, range(32)))
    assert keys(store.search(NS, filter=too_many_members)) == keys(scanned[:10])


@pytest.mark.parametrize("limit", [500, 501])
def test_large_integers_compare_exactly(store, limit):
    ids = [-(10**20), -(2**60) - 1, -(2**60), 2**53 - 1, 2**53, 2**53 + 1, 10**20 - 1, 1e20]
    ids += [10**20 + 1, 2**100, 2**100 + 1]
    store.batch(PutOp(NS, f"{i:02}", {"id": id}) for i, id in enumerate(ids))

    def found(wanted):
        return [each.value["id"] for each in store.search(NS, filter={"id": wanted}, limit=limit)]

    for i, id in enumerate(ids):
        assert found(int(id)) == found({"$in": [id]}) == [id]
        assert (found({"$lte": id}), found({"$gt": id})) == (ids[: i + 1], ids[i + 1 :])


def test_a_listing_of_namespaces_skips_the_rest_of_a_large_one(store, relay):
    namespaces = [NS, (*NS, "-"), (*NS, "0"), ("notes0",)]
    store.batch(PutOp(NS, str(i), {}) for i in range(1100))
    store.batch(PutOp(labels, "k", {}) for labels in namespaces)
    assert relay.store.list_namespaces() == namespaces
    assert len(relay.take_requests()) == 2


def test_large_memories_are_split_across_requests(store):
    value = {"text": "x" * (4 * MIB - 1024)}
    store.batch(PutOp(NS, key, value) for key in "abcde")
    found = [*store.batch(GetOp(NS, key) for key in "abcde"), *store.search(NS)]
    assert [each.value == value for each in found] == [True] * 10
    with pytest.raises(HoldfastError, match=r"large|MiB"):
        store.put(NS, "a", {"text": "x" * 4 * MIB})


def test_namespaces_are_listed_from_keys_unless_they_are_hashed(store, relay):
    hashed = [("long", f"{i:067}") for i in range(501)]
    store.batch(PutOp(labels, key, {}) for labels in [("a b", "é"), *hashed] for key in "ab")
    assert relay.store.list_namespaces(prefix=("a b", "*")) == [("a b", "é")]
    assert ["values=true" in each.path for each in relay.take_requests()] == [False]

    def delete_after_the_scan(request):
        if request.method == "POST":
            store.delete(hashed[0], "a")

    relay.refuses = delete_after_the_scan
    assert relay.store.list_namespaces(prefix=("long",), limit=1000) == hashed


@pytest.mark.parametrize(
    ("op", "message"),
    [
        (PutOp(("x" * 66,) * 5, "k" * 40, {}), "385 bytes"),
        (PutOp("notes", "k", {}), "must be a tuple"),
        (PutOp(NS, "k", {"tags": {1}}), "value.tags"),
        (PutOp(NS, "k", {}, ttl=1), "ttl"),
        (PutOp(("x" * 129,), "k", {}), "user"),
        (GetOp((7,), "k"), "must be a string"),
        (SearchOp(NS, {"$or": []}), "unknown operator"),
        (SearchOp(NS, {"n": {"$regex": "a"}}), "unknown operator"),
        (SearchOp(NS, {"n": {"$in": "a"}}), "must be a list"),
        (SearchOp(NS, limit=-1), "limit"),
        (ListNamespacesOp(max_depth=-1), "max_depth"),
        ("get", "must be an operation"),
    ],
)
def test_a_batch_with_a_mistake_stores_nothing(hf, op, message):
    store = HoldfastStore(hf, user=lambda labels: labels[0])
    with pytest.raises(InvalidArgument, match=message):
        store.batch([PutOp(NS, "valid", {}), op])
    assert keys_of(hf) == []


def test_an_error_names_a_foreign_item(hf, store):
    hf.items.put("lg-store/other", 1)
    with pytest.raises(ValueError, match="lg-store/other"):
        store.search(())


def test_a_query_is_ignored_with_one_warning(store):
    store.put(NS, "k", {"text": "tea"}, index=["text"])
    with pytest.warns(UserWarning, match="no semantic search") as caught:
        scores = [each.score for query in "ab" for each in store.search(NS, query=query)]
    assert scores == [None, None]
    assert [each.category for each in caught].count(UserWarning) == 1


async def test_parallel_nodes_of_an_async_graph(hf):
    class State(TypedDict):
        total: Annotated[int, operator.add]

    async def node(n):
        await get_store().aput(NS, str(n), {"n": n})
        return {"total": (await get_store().aget(NS, str(n))).value["n"]}

    store = copy.deepcopy(HoldfastStore(hf.as_async()))
    builder = StateGraph(State).add_node(node)
    builder.add_conditional_edges(START, lambda _: [Send("node", n) for n in range(200)])
    assert await builder.compile(store=store).ainvoke({"total": 0}) == {"total": sum(range(200))}
    await store.adelete(NS, "0")
    assert len(await store.asearch(NS, limit=500)) == 199
    assert await store.alist_namespaces() == await asyncio.to_thread(store.list_namespaces) == [NS]


def test_both_languages_share_memories_with_any_names(cluster, hf, store):
    def in_typescript(operations):
        command = ["node", TYPESCRIPT / "test/lib/store-batch.js", *cluster.endpoints, hf.namespace]
        return json.loads(subprocess.check_output(command, input=json.dumps(operations).encode()))

    subprocess.run([PACKAGE / "../../tools/build-client"], check=True)
    names = [*ODD_NAMES, "!", "~", "a:41", "\ud83d", "\ufffd", "\ufeff"]
    places = [((name,) * 4, name) for name in names] + [(("x" * 66,) * 5, "k" * 39)]
    store.batch(PutOp(labels, key, {"python": key}) for labels, key in places)
    order = keys(store.search((), limit=100))

    gets = [{"namespace": labels, "key": key} for labels, key in places]
    puts = [{**get, "value": {"typescript": get["key"]}} for get in gets]
    scans = [{"namespacePrefix": [], "limit": 100}, {"limit": 100, "offset": 0}]
    found, listed, *got = in_typescript([*scans, *gets, *puts])
    assert [each["key"] for each in found] == order
    assert list(map(tuple, listed)) == store.list_namespaces() == sorted(dict(places))
    assert [each["value"] for each in got if each] == [{"python": key} for _, key in places]
    assert contents(store.search((), limit=100)) == {at: {"typescript": at[1]} for at in places}
