"""Asks nodes directly whether they respond, which needs neither a leader nor a bootstrap node."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import aclosing
from dataclasses import replace
from typing import NamedTuple

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, NodeUnreachableError
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.state.records import Contact

ROLL_CALL_S = 5
"""A running node responds to ApiVersions at once, and the operator is waiting for the report."""
_REFUSAL_S = 1
"""A host refuses a connection at once, and a gate is waiting."""


class Silence(NamedTuple):
    """Why a node has not responded."""

    reason: str
    is_refusal: bool = False


def was_refused(error: BaseException | None) -> bool:
    """Return whether the host was reached, but nothing listens at the port."""
    if isinstance(error, BaseExceptionGroup):
        # trio collects one failure for each address of a host.
        return any(map(was_refused, error.exceptions))
    return error is not None and (isinstance(error, ConnectionRefusedError) or was_refused(error.__cause__))


async def call_roll(inputs: Inputs, contacts: Mapping[int, Contact]) -> dict[int, str]:
    """Send ApiVersions to all these nodes at once. Returns the reason for each that does not respond, by node id."""
    silences = await _call(inputs, contacts, ROLL_CALL_S)
    return {node_id: silence.reason for node_id, silence in silences.items()}


async def find_closed_ports(inputs: Inputs, contacts: Mapping[int, Contact]) -> list[int]:
    """Return the nodes whose hosts refuse a connection. The port of a process that only hangs stays open."""
    silences = await _call(inputs, contacts, _REFUSAL_S)
    return [node_id for node_id, silence in silences.items() if silence.is_refusal]


async def _call(inputs: Inputs, contacts: Mapping[int, Contact], limit_s: int) -> dict[int, Silence]:
    silences: dict[int, Silence] = {}

    async def call(node_id: int, contact: Contact) -> None:
        config = inputs.for_controllers if contact.role == CONTROLLER else inputs.for_brokers
        # Another process may have the address by now, so it gets no credentials.
        discovery = Discovery([contact.address], contact.role, replace(config, login=None), inputs.connect)
        async with aclosing(discovery):
            try:
                with trio.fail_after(limit_s):
                    await discovery.pool.connect(contact.address, deadline=trio.current_time() + 2 * limit_s)
            except trio.TooSlowError:
                silences[node_id] = Silence(f"no response within {limit_s} s")
            except NodeUnreachableError as error:
                silences[node_id] = Silence(error.reason, was_refused(error))
            except ClientError:
                # A rejection is a response too.
                pass

    async with trio.open_nursery() as nursery:
        for node_id, contact in contacts.items():
            nursery.start_soon(call, node_id, contact)
    return dict(sorted(silences.items()))
