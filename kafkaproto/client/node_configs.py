"""Reads a node's own configs.

A node rejects a request for the configs of any other node id, so the response also reveals which node it is.
"""

from __future__ import annotations

from collections.abc import Iterable

from kafkaproto.client.connection import Connection, check
from kafkaproto.client.errors import AdminError, ClientError, UnsupportedByServerError, WrongNodeError
from kafkaproto.common.constants import PROCESS_ROLES, STATIC_VOTERS, ConfigResourceType
from kafkaproto.messages import DescribeConfigsRequest, DescribeConfigsResponse
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.protocol.addresses import Address, parse_voter_list
from kafkaproto.protocol.error_codes import ErrorCode


async def read_own_configs(
    connection: Connection, node_ids: Iterable[int], names: list[str] | None, deadline: float, *, synonyms: bool = False
) -> list[DescribeConfigsResourceResult]:
    """Read the configs of the connected node: those in ``names``, or all if that is ``None``.

    ``node_ids`` are the ids that the node may have. Raises ``WrongNodeError`` if it has none of them.
    """
    resources = [
        DescribeConfigsResource(
            resource_type=ConfigResourceType.BROKER, resource_name=str(node_id), configuration_keys=names
        )
        for node_id in node_ids
    ]
    request = DescribeConfigsRequest(resources=resources, include_synonyms=synonyms)
    response = await connection.read(request, DescribeConfigsResponse, deadline)

    for result in response.results:
        # The node returns INVALID_REQUEST for every id but its own.
        if result.error_code != ErrorCode.INVALID_REQUEST:
            check("DescribeConfigs", result.error_code, result.error_message, connection)
            return result.configs
    raise WrongNodeError(connection.address)


async def read_own_setting(connection: Connection, node_ids: Iterable[int], name: str, deadline: float) -> str:
    """Read the value of one config, as `read_own_configs` does. The value is empty if the config is unset."""
    for config in await read_own_configs(connection, node_ids, [name], deadline):
        if config.name == name and not config.is_sensitive:
            return config.value or ""
    raise ClientError(f"{connection.address} does not return {name}")


async def read_static_voters(connection: Connection, node_ids: Iterable[int], deadline: float) -> dict[int, Address]:
    """Read the connected node's ``controller.quorum.voters``, as addresses by voter id."""
    text = await read_own_setting(connection, node_ids, STATIC_VOTERS, deadline)
    try:
        return parse_voter_list(text)
    except ValueError as error:
        raise ClientError(f"{connection.address} returns an invalid {STATIC_VOTERS}: {error}") from None


async def confirm_node_id(connection: Connection, node_id: int, deadline: float) -> bool | None:
    """Return whether the connected node has this id, or ``None`` if it does not reveal that."""
    try:
        await read_own_configs(connection, [node_id], [PROCESS_ROLES], deadline)
    except WrongNodeError:
        return False
    except (AdminError, UnsupportedByServerError):
        return None
    return True
