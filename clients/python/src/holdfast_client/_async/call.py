"""Runs one API call: retries it until it gets a final response or its deadline passes."""

from collections.abc import Callable
from contextlib import aclosing

from .._attempts import Call, Failure
from .._background import thread
from .._cluster import Scope
from .._errors import HoldfastError, NotFound, is_absence
from .._hooks import RequestInfo, around_request
from .._http import FAILURES, TimeLimits
from .._io_async import AsyncExchange, AsyncTurn, prepare_token, sleep_until
from .._operation import Operation, Options, read_items
from .._replies import ItemsReply, names_item
from .._rows import Reply
from .._time import now


async def read_body(exchange: AsyncExchange, limits: TimeLimits) -> bytes:
    pieces = []
    while (piece := await exchange.read(limits)) is not None:
        pieces.append(piece)
    return b"".join(pieces)


async def _attempt(state: Call, operation: Operation, turn: AsyncTurn) -> Reply | Failure:
    request = state.request_of(operation)
    exchange = AsyncExchange(state.cluster)
    state.avoid_address = exchange.avoid_address
    try:
        await prepare_token(state)
        # Long polls take no request slot, or they could block the call that they wait for.
        if not operation.is_urgent and operation.wait_ms == 0:
            await turn.take(state, operation.queue)
        async with aclosing(exchange):
            if isinstance(authorization := state.authorize(), Failure):
                return authorization
            limits = state.begin(request, operation.wait_ms, state.end)
            status, headers = await exchange.send(
                request, state.endpoint, authorization, limits, state.witness
            )
            state.note_head()
            body = await read_body(exchange, limits)
    except HoldfastError:
        raise  # The call ran out of time while it waited for a request slot.
    except BaseException as error:
        failure = state.note_error(error, exchange.may_be_sent)
        if isinstance(error, FAILURES):
            return failure
        raise
    refusal = state.note_response(status, headers, body)
    return refusal or state.reply_of(request, status, headers, body)


async def _attempts(
    state: Call, operation: Operation, renew: Callable[[float], Operation] | None
) -> Reply:
    turn = AsyncTurn()
    try:
        while True:
            began = now()
            if isinstance(outcome := await _attempt(state, operation, turn), Reply):
                return outcome
            if outcome.may_be_value and (key := operation.item_key) is not None:
                # A gateway may have stripped the item's headers, so read it with `POST items`.
                # Ignore the errors of that request, because a gateway may forbid POST.
                second = await _attempt(state, read_items([key]), turn)
                if isinstance(second, Reply) and names_item(second.body, key):
                    return ItemsReply(second.status, second.headers, second.body)
                outcome = state.note_missing_headers(outcome)
            # After a timeout, keep the request slot, so that the retry does not wait in the queue.
            # The retry has a longer timeout, which the client needs to measure a slow cluster.
            if not outcome.is_timeout:
                turn.leave()
            retry_at = state.plan_retry(outcome)
            state.on_wait()
            await sleep_until(retry_at)
            state.check_deadline(outcome)
            operation = renew(began) if renew else operation
    except BaseException as error:
        # If the caller cancels a write that may have been executed, note that in the exception.
        if state.may_be_executed and not isinstance(error, Exception):
            error.add_note(f"{state.method} {state.path}{state.outcome}")
        raise
    finally:
        turn.leave()


async def call(
    scope: Scope,
    operation: Operation,
    options: Options,
    renew: Callable[[float], Operation] | None = None,
) -> Reply:
    """Sends the operation, with retries, and returns the reply.

    Before each retry, `renew` gets the failed attempt's start time, and returns the operation to
    send next.
    """
    state = Call(scope, operation, options)
    if (hook := scope.cluster.around_request) is None:
        return await _attempts(state, operation, renew)
    request = RequestInfo(state.method, state.path, thread.is_current.get())
    with around_request(hook, request):
        state.added_headers = request.headers
        reply = await _attempts(state, operation, renew)
        request.status = reply.status
        return reply


async def call_unless_absent(scope: Scope, operation: Operation, options: Options) -> Reply | None:
    try:
        return await call(scope, operation, options)
    except NotFound as error:
        if is_absence(error):
            return None
        raise
