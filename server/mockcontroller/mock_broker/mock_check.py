"""Keeps a mock broker from registering in a real cluster whose controllers are named only in ``server.properties``."""

from __future__ import annotations

from kafkaproto.client import Address, Connection
from kafkaproto.common.command_options import OptionError
from kafkaproto.messages import ApiVersionsRequest, ApiVersionsResponse
from mockcontroller.exchange.identification import MOCK_TAG


class NotAMockError(OptionError):
    """A controller from ``--config`` may belong to a real cluster."""

    def __init__(self, address: Address, reason: str) -> None:
        super().__init__(
            f"--bootstrap-controller (-C) is required: controller {address} {reason}, "
            "and --config alone never registers a broker in a real cluster"
        )


def require_loopback(address: Address) -> None:
    """Raise `NotAMockError` unless the address is on loopback. No name is resolved."""
    if not address.is_loopback:
        raise NotAMockError(address, "is not on loopback")


async def require_mock(connection: Connection) -> None:
    """Close the connection and raise `NotAMockError` unless it leads to mock-controller."""
    request = ApiVersionsRequest(
        client_software_name="mock-broker", client_software_version="1", unknown_tagged_fields=(MOCK_TAG,)
    )
    response = await connection.request(request, ApiVersionsResponse)
    if MOCK_TAG not in response.unknown_tagged_fields:
        await connection.aclose()
        raise NotAMockError(connection.address, "does not identify itself as mock-controller")
