"""Forks, event loops, cancellation, threads and signals, in real processes."""

import asyncio
import signal
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from cluster import until
from holdfast_client import AsyncHoldfast, Holdfast, HoldfastError
from holdfast_client._http import PIECE_BYTES
from holdfast_client._tcp import TcpStream
from programs import assert_exit_after_wait, patient_client, running
from servers import scripted, serving, witnessing


def test_after_a_fork_each_process_has_its_own_connections_and_background_thread(cluster):
    program = """
import gc, warnings
warnings.filterwarnings("ignore", ".* is multi-threaded")  # Python says so at each such fork.

def work(name):
    hf.sessions.put(name)
    hf.sessions.draft(name).add(name)
    assert any(snapshot.drafts for snapshot in hf.sessions.view(name))
    for i in range(50):
        hf.items.put(name, [name, i])
        assert hf.items.get(name).value == [name, i]
    assert asyncio.run(hf.as_async().items.get(name)).value == [name, 49]

work("before")
children = []
for i in range(3):
    if (child := os.fork()) == 0:
        work(f"child{i}")
        gc.collect()  # Warns of inherited sockets that are still open.
        os._exit(0)
    children.append(child)
work("after")
assert [os.waitpid(child, 0)[1] for child in children] == [0, 0, 0]
os._exit(0)
"""
    with running(cluster, program):
        pass


def test_a_child_that_runs_its_parents_loop_does_not_read_the_parents_connection(cluster):
    program = """
loop = asyncio.new_event_loop()
get = lambda client: loop.run_until_complete(client.as_async().request("GET", "/")).body
hf = Holdfast(url)
assert get(hf) == "first"
if (child := os.fork()) == 0:
    Holdfast(url).request("GET", "/")
    loop.run_until_complete(asyncio.sleep(0))
    os._exit(0)
assert os.waitpid(child, 0)[1] == 0
assert get(hf) == "third"
os._exit(0)
"""

    def response(text):
        return b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n" + text

    def second():
        """The parent finds this byte, and leaves its connection, unless the child has taken it."""
        requests[0][0].connection.sendall(b"x")
        yield response(b"child")

    with (
        scripted([response(b"first")], second(), [response(b"third")]) as (url, requests),
        running(cluster, f"url = {url!r}{program}"),
    ):
        pass
    assert len({handler for handler, _ in requests}) == 3


async def test_a_connection_reads_ahead_only_up_to_a_limit():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        tcp = await TcpStream.connect(*listener.getsockname())
        with listener.accept()[0] as server:
            sending = asyncio.create_task(asyncio.to_thread(server.sendall, bytes(PIECE_BYTES + 1)))
            while len(tcp._unread) <= PIECE_BYTES:
                await asyncio.sleep(0.001)
            assert not tcp._transport.is_reading()
            await sending
            server.sendall(b"more")
            pieces = [await tcp.receive() for _ in range(3)]
        await tcp.aclose()
    assert pieces == [bytes(PIECE_BYTES), bytes(1), b"more"]


def test_rule_14_each_loop_has_its_own_connections_and_closes_them(cluster):
    program = """
client = hf.as_async()
for i in range(1, 4):
    assert asyncio.run(client.items.add("loops", 1)) == i
assert asyncio.run(AsyncHoldfast().items.get("loops")).value == hf.items.get("loops").value
"""
    with running(cluster, program):
        pass


async def test_a_cancelled_call_returns_at_once_and_its_connection_is_not_used_again():
    has_arrived, may_answer = threading.Event(), threading.Event()

    def echo(request):
        if request.path == "/slow":
            has_arrived.set()
            may_answer.wait()
        yield f"{request.path} {request.client_address[1]}"

    with serving(echo) as url:
        hf = AsyncHoldfast(url)
        first, second = [(await hf.request("GET", "/fast")).body for _ in range(2)]
        slow = asyncio.create_task(hf.request("PUT", "/slow", idempotency_key="order-7"))
        await asyncio.to_thread(has_arrived.wait)
        slow.cancel()
        with pytest.raises(asyncio.CancelledError, match=r"may have been executed \(.* order-7"):
            await slow
        may_answer.set()
        third = (await hf.request("GET", "/fast")).body
    assert first == second != third and third.startswith("/fast")


async def test_many_calls_at_once_wait_for_their_turn(cluster):
    hf = cluster.client()
    await asyncio.gather(*(hf.as_async().items.add("many", 1) for _ in range(500)))
    with ThreadPoolExecutor(150) as threads:
        assert max(threads.map(lambda _: hf.items.add("many", 1), range(500))) == 1000


def test_a_thousand_calls_at_once_need_few_descriptors(cluster):
    program = """
import logging, resource
from concurrent.futures import ThreadPoolExecutor
resource.setrlimit(resource.RLIMIT_NOFILE, (128, 128))
logging.basicConfig(level="INFO")
logging.root.handlers[0].addFilter(lambda record: "no response in time" not in record.getMessage())

async def main():
    await asyncio.gather(*(hf.as_async().items.add("thousand", 1) for _ in range(1000)))

asyncio.run(main())
with ThreadPoolExecutor(300) as threads:
    assert max(threads.map(lambda _: hf.items.add("thousand", 1), range(1000))) == 2000
"""
    with running(cluster, program):
        pass


def test_a_blocking_upload_reads_the_response_of_a_server_that_disconnects_early():
    response = [b"HTTP/1.1 413 X\r\nContent-Length: 0\r\n\r\n", None]
    with scripted(response) as (url, _), pytest.raises(HoldfastError, match="413 from"):
        Holdfast(url).items.put("k", bytes(15 << 20))


def test_a_blocking_request_runs_no_event_loop(cluster, monkeypatch):
    monkeypatch.delattr(asyncio.BaseEventLoop, "run_forever")
    assert Holdfast(cluster.endpoints).items.add("blocking", 1) == 1


def test_a_handler_that_blocks_its_loop_keeps_its_lease_its_lock_and_its_draft(cluster):
    program = """
async def block(task):
    async with task.client.lock("kept", ttl_ms=2000) as lock:
        task.draft().add("word")
        time.sleep(4.5)
        assert any(snapshot.drafts for snapshot in hf.sessions.view("blocked"))
        async with task.client.transaction() as tx:
            tx.check(lock)

hf.worker("blocker", block, ttl_ms=2000).run()
"""
    hf = cluster.client()
    hf.sessions.put("blocked")
    with running(cluster, program) as process:
        task = hf.tasks.wait(hf.tasks.create("blocker", session_id="blocked", max_attempts=1).id)
        assert (task.status, task.error) == ("succeeded", None)
        process.terminate()


@pytest.mark.parametrize(
    "handler",
    ["def stay(task): time.sleep(1000)", "async def stay(task): await asyncio.sleep(1000)"],
)
def test_a_second_signal_ends_the_grace_period_and_no_handler_keeps_the_process_alive(
    cluster, handler
):
    hf = cluster.client()
    with running(cluster, f"{handler}\nhf.worker('stayer', stay, grace_ms=1e9).run()") as process:
        id = hf.tasks.create("stayer").id
        until(lambda: hf.tasks.get(id).status == "running")
        process.send_signal(signal.SIGINT)
        process.send_signal(signal.SIGTERM)
    task = hf.tasks.cancel(id)
    assert (task.status, task.attempt, task.error) == ("cancelled", 0, None)


def test_a_process_that_a_handler_forks_ends_on_sigterm(cluster):
    program = """
import multiprocessing, signal, warnings
warnings.filterwarnings("ignore", ".* is multi-threaded")
codes = []

def fork(task):
    for _ in range(10):
        child = multiprocessing.get_context("fork").Process(target=time.sleep, args=[5])
        child.start()
        child.terminate()
        child.join()
        codes.append(child.exitcode)
    signal.raise_signal(signal.SIGTERM)  # To this thread, so it does not wake the main one.

hf.tasks.create("forker")
hf.worker("forker", fork).run()
assert codes == [-signal.SIGTERM] * 10, codes
assert signal.getsignal(signal.SIGTERM) == signal.SIG_DFL
"""
    with running(cluster, program):
        pass


def test_a_dropped_event_loop_leaves_no_descriptors(cluster):
    program = """
import gc, warnings
warnings.simplefilter("ignore", ResourceWarning)  # The loops are not closed.
before = len(os.listdir("/dev/fd"))
for _ in range(20):
    asyncio.new_event_loop().run_until_complete(hf.as_async().items.get("absent"))
gc.collect(), gc.collect()
assert len(os.listdir("/dev/fd")) == before
"""
    with running(cluster, program):
        pass


def test_a_process_whose_calls_are_fast_starts_no_thread(cluster):
    program = """
import threading
from holdfast_client import _waiter
_waiter.LATE_MS = 1e6
hf = Holdfast([os.environ["HOLDFAST_ENDPOINTS"], "127.0.0.1:1"])
hf._scope.cluster.current = 0
assert [hf.items.add("fast", 1) for _ in range(3)] == [1, 2, 3]
assert threading.active_count() == 1
"""
    with running(cluster, program):
        pass


@pytest.mark.parametrize(
    "wait", ["hf.tasks.wait(id)", "asyncio.run(hf.as_async().tasks.wait(id))"], ids=["def", "async"]
)
def test_rule_14_a_script_exits_while_a_witness_has_not_answered(cluster, wait):
    assert_exit_after_wait(cluster, wait)


def test_a_forked_child_has_its_own_witness_and_leaves_its_parents_sockets_alone(cluster):
    program = """
import warnings
from concurrent.futures import ThreadPoolExecutor
warnings.filterwarnings("ignore", ".* is multi-threaded")
get = lambda path: hf.request("GET", path).body

get("/")
with ThreadPoolExecutor() as threads:
    slow = threads.submit(get, "/slow")
    Holdfast(first).request("GET", "/asked")
    if (child := os.fork()) == 0:
        os._exit([get("/"), get("/slow")] != ["first", "witness"])
    assert os.waitpid(child, 0)[1] == 0
    Holdfast(first).request("GET", "/release")
    assert slow.result() == "first"
"""
    waiting, is_released = [], threading.Event()

    def pieces_of(request):
        if request.path == "/asked":
            until(lambda: questions)
        elif request.path == "/release":
            is_released.set()
        elif request.path == "/slow":
            waiting.append(request)
            is_released.wait()
        yield "first"

    def should_report():
        """The parent's question is the first, and is never answered."""
        return len(questions) > 1 and until(lambda: len(waiting) == 2)

    with (
        serving(pieces_of) as first,
        witnessing(should_report) as (second, questions),
        running(cluster, patient_client(first, second) + program),
    ):
        pass
    assert len(questions) == 2
