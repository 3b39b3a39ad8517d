"""Sends requests from a node to other nodes, such as a prospective voter or a voter in another process.

Each request has its own connection, as in Kafka's raft channel.
"""

from __future__ import annotations

import logging
from collections.abc import Mapping
from typing import TypeVar

import trio

from kafkaproto.client import Address, AuthenticationError, ClientConfig, ClientError, ConfigError, Connection
from kafkaproto.client.connect import open_connection, open_stream
from kafkaproto.client.connection import SOFTWARE_NAME
from kafkaproto.client.version import software_version
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from kafkaproto.messages.base import Message

M = TypeVar("M", bound=Message)

logger = logging.getLogger("mockcontroller.server")


async def send_request(
    settings: Mapping[str, str],
    host: str,
    port: int,
    seconds: float,
    request: Message,
    answer: type[M],
    *,
    version: int | None = None,
) -> M | None:
    """Send a request to a node, and return its response of the class ``answer``.

    ``settings`` are Kafka client properties. The default ``version`` is the highest common one. Returns ``None`` if the
    request fails, or if no response arrives within ``seconds``.
    """
    address = Address(host, port)
    with trio.move_on_after(seconds):
        try:
            config = ClientConfig.from_properties(settings)
            connection = await open_connection(
                open_stream, address, config, lambda stream: Connection(stream, address, config)
            )
            try:
                return await connection.request(request, answer, version=version)
            finally:
                await connection.aclose()
        except (AuthenticationError, ConfigError) as error:
            logger.warning("a request to a quorum member failed: %s", error)
        except (OSError, ClientError):
            # An unreachable node is a normal condition, unlike invalid settings, so it is not logged.
            return None
    return None


async def probe_api_versions(
    settings: Mapping[str, str], host: str, port: int, seconds: float
) -> ApiVersionsResponse | None:
    """Return a node's ApiVersions response, or ``None`` as `send_request` does."""
    # Every connection starts with ApiVersions. A leader sends a second one, and uses that response.
    request = ApiVersionsRequest(client_software_name=SOFTWARE_NAME, client_software_version=software_version())
    return await send_request(settings, host, port, seconds, request, ApiVersionsResponse)
