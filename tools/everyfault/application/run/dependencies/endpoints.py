"""Opens, checks and closes the endpoints of a run together."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

import trio

from everyfault.application.kafka.direct_client import POLL_S
from everyfault.application.model.calls import CallProfile
from everyfault.application.run.dependencies.forwarder import Forwarder
from everyfault.application.run.dependencies.http_api import HttpApi
from everyfault.cases.errors import UnjudgedRunError

if TYPE_CHECKING:
    from everyfault.application.run.dependencies.endpoint import Endpoint
    from everyfault.application.run.dependencies.port import Port

_DRAIN_TIMEOUT_S = 5.0


@contextmanager
def open_endpoints(
    ports: Sequence[Port], profiles: Mapping[str, CallProfile], nursery: trio.Nursery
) -> Iterator[dict[str, Endpoint]]:
    """Serve the ports during the block, and yield their endpoints.

    The key of each endpoint is the name that stands for its dependency after the ``@`` in ``--faults``.
    """
    endpoints: dict[str, Endpoint] = {}
    for port in ports:
        api = port.dependency.api
        endpoint_class = HttpApi if port.dependency.is_http else Forwarder
        endpoints[api] = endpoint_class(port, profiles.get(api, CallProfile()), nursery)
        endpoints[api].open()
    yield endpoints
    for port in ports:
        port.refuse()


async def drain_endpoints(endpoints: Collection[Endpoint]) -> None:
    """Wait, for a limited time, until the dependencies have handled all that an ended process had sent to them."""
    with trio.move_on_after(_DRAIN_TIMEOUT_S):
        while any(endpoint.is_busy for endpoint in endpoints):  # noqa: ASYNC110 - no single event tells that
            await trio.sleep(POLL_S)


@contextmanager
def forbid_connections(ports: Sequence[Port]) -> Iterator[None]:
    """Raise `UnjudgedRunError` if ``--output-command`` connects to one of the ports during the block."""
    counts = [port.accepted_count for port in ports]
    yield
    for port, count in zip(ports, counts, strict=True):
        if port.accepted_count > count and port.dependency.target is not None:
            raise UnjudgedRunError(
                f"--output-command: connects to {port.dependency.listen}, where it would get the application's "
                f"faults; point it at {port.dependency.target}"
            )
