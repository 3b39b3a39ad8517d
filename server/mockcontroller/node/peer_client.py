"""How a node reaches other nodes of its quorum: one that is to become a voter, and voters that run elsewhere.

It opens a connection for one request, as Kafka's raft channel does.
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
    settings: Mapping[str, str], host: str, port: int, seconds: float, request: Message, answer: type[M]
) -> M | None:
    """Send a request to the node at that address, as a client with these settings of Kafka's.

    Returns ``None`` without a response in time.
    """
    address = Address(host, port)
    with trio.move_on_after(seconds):
        try:
            config = ClientConfig.from_properties(settings)
            connection = await open_connection(
                open_stream, address, config, lambda stream: Connection(stream, address, config)
            )
            try:
                return await connection.request(request, answer)
            finally:
                await connection.aclose()
        except (AuthenticationError, ConfigError) as error:
            logger.warning("a request to a quorum member failed: %s", error)
        except (OSError, ClientError):
            return None
    return None


async def probe_api_versions(
    settings: Mapping[str, str], host: str, port: int, seconds: float
) -> ApiVersionsResponse | None:
    """Send ApiVersions to the node at that address."""
    # Every connection starts with ApiVersions. A leader sends a second one, and uses that response.
    question = ApiVersionsRequest(client_software_name=SOFTWARE_NAME, client_software_version=software_version())
    return await send_request(settings, host, port, seconds, question, ApiVersionsResponse)
