"""Asks the nodes of one role for their versions and static configs, and explains why some do not respond."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AuthenticationError, ClientError, ClusterIdError, WrongNodeError
from kafkaproto.client.node_probe import probe_members
from kafkaproto.protocol.addresses import Address
from mockcontroller.planner.command_options import BROKER_COMMAND_CONFIG, CONTROLLER_COMMAND_CONFIG
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.observations import Responses
from mockcontroller.upgrade.unknown import Unknown
from mockcontroller.upgrade.wording import format_names


class Prober:
    """``found_other_node`` is set once an address has led to another cluster or node than expected."""

    def __init__(self, inputs: Inputs) -> None:
        self._inputs = inputs
        self.found_other_node = False

    async def ask(self, discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]]) -> Responses:
        probes, errors = await probe_members(discovery, role, addresses)
        if any(isinstance(error, ClusterIdError | WrongNodeError) for error in errors.values()):
            self.found_other_node = True
        if errors:
            first_error = next(iter(errors.values()))
            self._inputs.on_notice(f"warning: {format_names(role, errors)} could not be asked: {first_error}")
        # The first error of each kind stands for the others, so that a hundred brokers take one line.
        reasons: dict[type[ClientError], Unknown] = {}
        failures = {
            node_id: reasons.setdefault(type(error), explain_failure(role, error)) for node_id, error in errors.items()
        }
        protocol = discovery.pool.config.security_protocol.name
        no_address = Unknown(f"no {protocol} listener of theirs is known; {_suggest_credentials(role)}")
        failures |= {node_id: no_address for node_id, candidates in addresses.items() if not candidates}
        return Responses(probes, failures)


def explain_failure(role: str, error: ClientError) -> Unknown:
    reason = str(error).rstrip(". ")
    if isinstance(error, AuthenticationError):
        return Unknown(f"a {role} rejected the client settings: {reason}; {_suggest_credentials(role)}")
    return Unknown(reason)


def _suggest_credentials(role: str) -> str:
    option = BROKER_COMMAND_CONFIG if role == BROKER else CONTROLLER_COMMAND_CONFIG
    return f"if {role}s need other settings, pass {option}"
