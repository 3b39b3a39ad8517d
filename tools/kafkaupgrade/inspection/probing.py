"""Asks the nodes of one role for their versions and static configs, and explains why some do not respond."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from kafkaproto.client.address_book import BROKER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import AuthenticationError, ClientError, ClusterIdError, WrongNodeError
from kafkaproto.client.node_probe import StaticConfigCache, probe_members
from kafkaproto.common.wording import format_names
from kafkaproto.protocol.addresses import Address
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.command_options import BROKER_COMMAND_CONFIG, CONTROLLER_COMMAND_CONFIG
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.observations import Responses


class Prober:
    """Probes nodes, and reports those that do not respond."""

    def __init__(self, inputs: Inputs, cache: StaticConfigCache | None = None) -> None:
        self._cache = cache
        self._inputs = inputs
        self.found_other_node = False
        """Whether any address has led to another cluster or node than expected."""

    async def ask(self, discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]]) -> Responses:
        """Probe nodes of one role. ``addresses`` has the addresses to try for each node id."""
        probes, errors = await probe_members(discovery, role, addresses, self._cache)
        if any(isinstance(error, ClusterIdError | WrongNodeError) for error in errors.values()):
            self.found_other_node = True
        if errors:
            first_error = next(iter(errors.values()))
            self._inputs.on_notice(f"warning: {format_names(role, errors)} could not be asked: {first_error}")

        # Errors of one type share the reason of the first, so that a hundred brokers take one line of the report.
        reasons: dict[type[ClientError], Unknown] = {}
        failures: dict[int, Unknown] = {}
        for node_id, error in errors.items():
            if type(error) not in reasons:
                reasons[type(error)] = explain_failure(role, error)
            failures[node_id] = reasons[type(error)]

        protocol = discovery.pool.config.security_protocol.name
        no_address = Unknown(f"no {protocol} listener of theirs is known; {_suggest_credentials(role)}")
        for node_id, candidates in addresses.items():
            if not candidates:
                failures[node_id] = no_address
        return Responses(probes, failures)


def explain_failure(role: str, error: ClientError) -> Unknown:
    """Convert a client error to an ``Unknown``. For an authentication error, it names the option that may help."""
    reason = str(error).rstrip(". ")
    if isinstance(error, AuthenticationError) and not error.is_outage:
        return Unknown(f"a {role} rejected the client settings: {reason}; {_suggest_credentials(role)}")
    return Unknown(reason)


def _suggest_credentials(role: str) -> str:
    option = BROKER_COMMAND_CONFIG if role == BROKER else CONTROLLER_COMMAND_CONFIG
    return f"if {role}s need other settings, pass {option}"
