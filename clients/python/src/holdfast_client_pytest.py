"""The fixtures that pytest finds once holdfast-client is installed.

pytest imports this module before any conftest.py. It is outside the package and imports the client
late, so that a conftest.py can still apply gevent's patches first.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from holdfast_client import AsyncHoldfast, Holdfast


@pytest.fixture(scope="session")
def holdfast_options() -> dict[str, Any]:
    """Override this to pass options to the tests' clients, such as endpoints and token."""
    return {}


@pytest.fixture
def holdfast(holdfast_options: dict[str, Any]) -> Iterator[Holdfast]:
    """A client for an empty namespace, which is deleted after the test."""
    __tracebackhide__ = True  # pytest would print the options, with the token.
    from holdfast_client.testing import temporary_namespace

    with temporary_namespace(**holdfast_options) as client:
        yield client


@pytest.fixture
def async_holdfast(holdfast: Holdfast) -> AsyncHoldfast:
    """A client for asyncio, for the same namespace as the fixture `holdfast`."""
    return holdfast.as_async()
