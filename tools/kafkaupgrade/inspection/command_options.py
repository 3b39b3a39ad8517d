"""Chooses the addresses and files by which the commands of a report reach the cluster."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import replace

from kafkaproto.client import ClientConfig
from kafkaproto.common.command_options import CONNECT_TO, EXPECT_CLUSTER_ID, format_option
from kafkaproto.kraft.diagnosis.remedies import Connection
from kafkaproto.kraft.metadata.address_redaction import LEFT_OUT_HOST
from kafkaproto.kraft.metadata.registrations import Endpoint
from kafkaproto.protocol.addresses import Address, AddressMap
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import METADATA_VERSION
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.node_files import NodeFile

BROKER_COMMAND_CONFIG = "--broker-command-config"
CONTROLLER_COMMAND_CONFIG = "--controller-command-config"
PLACEHOLDER = "HOST:PORT"
"""The text that a command shows if no address is known."""

_MAX_BOOTSTRAP_ADDRESSES = 5
"""Keeps printed commands short. A client needs only one address that responds."""


def list_matching_addresses(endpoints: Iterable[Endpoint], config: ClientConfig) -> list[Address]:
    """Return the addresses of the listeners that use the client's security protocol."""
    return list_addresses(endpoint for endpoint in endpoints if endpoint.security_protocol == config.security_protocol)


def list_addresses(endpoints: Iterable[Endpoint]) -> list[Address]:
    """Return the addresses of the endpoints, except for redacted ones."""
    return [Address(endpoint.host, endpoint.port) for endpoint in endpoints if endpoint.host != LEFT_OUT_HOST]


def choose_registered_addresses(nodes: Iterable[Sequence[Endpoint]], config: ClientConfig) -> list[Address]:
    """Choose at most one address from each node's registered endpoints, for nodes that could not be asked.

    Listeners with the client's security protocol are preferred, and wildcard addresses are skipped.
    """
    addresses: list[Address] = []
    for endpoints in nodes:
        candidates = list_matching_addresses(endpoints, config) or list_addresses(endpoints)
        reachable = [address for address in candidates if not address.is_wildcard]
        if reachable:
            addresses.append(reachable[0])
    return addresses


def add_connection(
    facts: ClusterFacts,
    inputs: Inputs,
    *,
    controllers: Sequence[Address],
    brokers: Sequence[Address],
    needed_files: Sequence[NodeFile] = (),
) -> ClusterFacts:
    """Return the facts with the options that the commands of a report need to reach the cluster.

    There are options for tools that work only at controllers or only at brokers, for the other tools, which use brokers
    if the operator did or metadata.version requires it, and for ``kafka-upgrade`` itself.

    The discovered ``controllers`` and ``brokers`` are used where the operator gave no address of that kind.
    ``needed_files`` are the node files that ``ok-to-stop`` requires.
    """
    controller_list = inputs.bootstrap_controllers or _format_addresses(controllers)
    broker_list = inputs.bootstrap_servers
    assumptions = facts.assumptions
    if broker_list is None and tools_need_brokers(facts):
        broker_list = _format_addresses(brokers)
        assumptions += ("The commands can reach the brokers. Below 3.7-IV0, tools cannot use controllers.",)

    controller_options = (
        *format_option("--bootstrap-controller", controller_list),
        *_format_file_option("--command-config", inputs.controller_config_file or inputs.config_file),
        *_format_shared_options(facts, inputs, is_discovered=inputs.bootstrap_controllers is None),
    )
    broker_options = (
        *format_option("--bootstrap-server", broker_list or _format_addresses(brokers)),
        *_format_file_option("--command-config", inputs.broker_config_file or inputs.config_file),
        *_format_shared_options(facts, inputs, is_discovered=inputs.bootstrap_servers is None),
    )
    tool_options = controller_options if broker_list is None else broker_options
    planner_options = (
        *_format_planner_bootstrap(inputs, controller_list, broker_list),
        *_format_file_option("--command-config", inputs.config_file),
        *_format_file_option(BROKER_COMMAND_CONFIG, inputs.broker_config_file),
        *_format_file_option(CONTROLLER_COMMAND_CONFIG, inputs.controller_config_file),
        *_format_input_options(inputs, needed_files),
        *_format_shared_options(facts, inputs, is_discovered=True),
    )
    connection = Connection(
        options=tool_options,
        controller_options=controller_options,
        planner_options=planner_options,
        broker_options=broker_options,
    )
    return replace(facts, connection=connection, assumptions=assumptions)


def tools_need_brokers(facts: ClusterFacts) -> bool:
    """Return whether metadata.version is known to be too low for Kafka's tools to bootstrap from controllers."""
    return not isinstance(facts.levels, Unknown) and facts.levels[METADATA_VERSION] < CONTROLLER_REGISTRATION_LEVEL


def _format_addresses(addresses: Sequence[Address]) -> str:
    if not addresses:
        return PLACEHOLDER
    return ",".join(str(address) for address in addresses[:_MAX_BOOTSTRAP_ADDRESSES])


def _format_planner_bootstrap(inputs: Inputs, controller_list: str, broker_list: str | None) -> tuple[str, ...]:
    """Return the bootstrap option of ``kafka-upgrade``, which unlike Kafka's tools can use controllers at any level."""
    knows_only_brokers = controller_list == PLACEHOLDER and broker_list is not None
    if inputs.bootstrap_servers is not None or knows_only_brokers:
        return format_option("--bootstrap-server", broker_list or PLACEHOLDER)
    return format_option("--bootstrap-controller", controller_list)


def _format_file_option(option: str, path: str | None) -> tuple[str, ...]:
    return () if path is None else format_option(option, path)


def _format_input_options(inputs: Inputs, files: Sequence[NodeFile]) -> list[str]:
    """Return the options that pass the vendor schemas and these node files to ``kafka-upgrade``."""
    arguments: list[str] = []
    for path in inputs.schemas:
        arguments += format_option("--schemas", str(path))
    if files:
        arguments.append("--server-properties")
        arguments += [f"{file.node_id}={file.path}" for file in files]
    return arguments


def _format_shared_options(facts: ClusterFacts, inputs: Inputs, *, is_discovered: bool) -> list[str]:
    """Return the options that every command takes: the address mappings, and the cluster id if it must be verified.

    ``is_discovered`` is whether the command may connect to an address that the operator did not give.
    """
    arguments: list[str] = []
    for entry in AddressMap.parse(inputs.config.connect_to).format_entries():
        arguments += format_option(CONNECT_TO, entry)
    # An address that the operator did not choose may lead to another cluster where the command runs.
    must_verify_cluster = is_discovered or inputs.config.expect_cluster_id is not None
    if must_verify_cluster and isinstance(facts.cluster_id, str) and facts.cluster_id:
        arguments += format_option(EXPECT_CLUSTER_ID, facts.cluster_id)
    return arguments
