"""Asks nodes directly whether they respond, which needs neither a leader nor a bootstrap node."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import aclosing

import trio

from kafkaproto.client.address_book import CONTROLLER
from kafkaproto.client.config_overlay import amend_config
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClientError, NodeUnreachableError
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.rollout.state.records import Contact

ROLL_CALL_S = 5
"""A running node responds to ApiVersions at once, and the operator is waiting for the report."""


async def call_roll(inputs: Inputs, contacts: Mapping[int, Contact]) -> dict[int, str]:
    """Send ApiVersions to all these nodes at once. Returns the reason for each that does not respond, by node id."""
    reasons: dict[int, str] = {}

    async def call(node_id: int, contact: Contact) -> None:
        config = inputs.for_controllers if contact.role == CONTROLLER else inputs.for_brokers
        # Another process may have the address by now, so it gets no credentials.
        discovery = Discovery([contact.address], contact.role, amend_config(config, login=None), inputs.connect)
        async with aclosing(discovery):
            try:
                with trio.fail_after(ROLL_CALL_S):
                    await discovery.pool.connect(contact.address, deadline=trio.current_time() + 2 * ROLL_CALL_S)
            except trio.TooSlowError:
                reasons[node_id] = f"no response within {ROLL_CALL_S} s"
            except NodeUnreachableError as error:
                reasons[node_id] = error.reason
            except ClientError:
                # A rejection is a response too.
                pass

    async with trio.open_nursery() as nursery:
        for node_id, contact in contacts.items():
            nursery.start_soon(call, node_id, contact)
    return dict(sorted(reasons.items()))
