"""Chooses the addresses and files by which the commands of a report reach the cluster."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from kafkaproto.client import ClientConfig
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaproto.tools.connection_options import CONNECT_TO, EXPECT_CLUSTER_ID, format_option
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.planner.inputs import Inputs
from mockcontroller.planner.node_files import NodeFile
from mockcontroller.upgrade.facts import ClusterFacts
from mockcontroller.upgrade.remedies import Connection
from mockcontroller.upgrade.unknown import Unknown

BROKER_COMMAND_CONFIG = "--broker-command-config"
CONTROLLER_COMMAND_CONFIG = "--controller-command-config"
PLACEHOLDER = "HOST:PORT"
_MAX_ADDRESSES = 5


def list_matching_addresses(endpoints: Iterable[Endpoint], config: ClientConfig) -> list[Address]:
    """The addresses of the listeners that use the client's security protocol."""
    return list_addresses(endpoint for endpoint in endpoints if endpoint.security_protocol == config.security_protocol)


def list_addresses(endpoints: Iterable[Endpoint]) -> list[Address]:
    return [Address(endpoint.host, endpoint.port) for endpoint in endpoints if endpoint.host != LEFT_OUT_HOST]


def choose_registered_addresses(nodes: Iterable[Sequence[Endpoint]], config: ClientConfig) -> list[Address]:
    """One address per node, for nodes that could not be asked."""
    chosen: list[Address] = []
    for endpoints in nodes:
        candidates = list_matching_addresses(endpoints, config) or list_addresses(endpoints)
        chosen += [address for address in candidates if not address.is_wildcard][:1]
    return chosen


def add_connection(
    facts: ClusterFacts,
    inputs: Inputs,
    controllers: Sequence[Address],
    brokers: Sequence[Address],
    needed_files: Sequence[NodeFile] = (),
) -> ClusterFacts:
    """The discovered ``controllers`` and ``brokers`` are used where the operator gave no address of that kind.

    ``needed_files`` are those that ``ok-to-stop`` cannot do without.
    """
    controller_list = inputs.bootstrap_controllers or _join(controllers)
    at_controllers = (
        *format_option("--bootstrap-controller", controller_list),
        *_format_file("--command-config", inputs.controller_config_file or inputs.config_file),
        *_format_shared(facts, inputs, is_discovered=inputs.bootstrap_controllers is None),
    )
    broker_list = inputs.bootstrap_servers
    assumptions = facts.assumptions
    if broker_list is None and _needs_brokers(facts):
        broker_list = _join(brokers)
        assumptions += ("The commands can reach the brokers. Below 3.7-IV0, tools cannot use controllers.",)
    options = at_controllers
    if broker_list is not None:
        options = (
            *format_option("--bootstrap-server", broker_list),
            *_format_file("--command-config", inputs.broker_config_file or inputs.config_file),
            *_format_shared(facts, inputs, is_discovered=inputs.bootstrap_servers is None),
        )
    # Unlike Kafka's tools, the planner reads from controllers at every level.
    planner_bootstrap = format_option("--bootstrap-controller", controller_list)
    if inputs.bootstrap_servers is not None or (controller_list == PLACEHOLDER and broker_list is not None):
        planner_bootstrap = format_option("--bootstrap-server", broker_list or PLACEHOLDER)
    planner_options = (
        *planner_bootstrap,
        *_format_file("--command-config", inputs.config_file),
        *_format_file(BROKER_COMMAND_CONFIG, inputs.broker_config_file),
        *_format_file(CONTROLLER_COMMAND_CONFIG, inputs.controller_config_file),
        *_format_inputs(inputs, needed_files),
        *_format_shared(facts, inputs, is_discovered=True),
    )
    return replace(facts, connection=Connection(options, at_controllers, planner_options), assumptions=assumptions)


def _needs_brokers(facts: ClusterFacts) -> bool:
    return not isinstance(facts.levels, Unknown) and facts.levels[METADATA_VERSION] < CONTROLLER_REGISTRATION_LEVEL


def _join(addresses: Sequence[Address]) -> str:
    return ",".join(map(str, addresses[:_MAX_ADDRESSES])) or PLACEHOLDER


def _format_file(option: str, path: str | None) -> tuple[str, ...]:
    return () if path is None else format_option(option, path)


def _format_inputs(inputs: Inputs, files: Sequence[NodeFile]) -> list[str]:
    arguments: list[str] = []
    for path in inputs.schemas:
        arguments += format_option("--schemas", str(path))
    if files:
        arguments += ["--server-properties", *(f"{file.node_id}={file.path}" for file in files)]
    return arguments


def _format_shared(facts: ClusterFacts, inputs: Inputs, *, is_discovered: bool) -> list[str]:
    arguments: list[str] = []
    for entry in AddressMap.parse(inputs.config.connect_to).format_entries():
        arguments += format_option(CONNECT_TO, entry)
    # An address that the operator did not choose may lead to another cluster where the command runs.
    needs_pin = is_discovered or inputs.config.expect_cluster_id is not None
    if needs_pin and isinstance(facts.cluster_id, str) and facts.cluster_id:
        arguments += format_option(EXPECT_CLUSTER_ID, facts.cluster_id)
    return arguments
