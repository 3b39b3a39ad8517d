"""Gathers what ``explain-upgrade`` can learn from a running cluster or a directory, and notes what it cannot."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import aclosing, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import trio

from kafkaproto.client import ClientConfig
from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.errors import ClusterIdError, WrongNodeError
from kafkaproto.client.node_configs import STATIC_VOTERS
from kafkaproto.client.node_probe import Probe, probe_members
from kafkaproto.config import ServerProperties
from kafkaproto.config.providers import ResolvedProperties
from kafkaproto.config.static import read_properties
from kafkaproto.config.values import ConfigError
from kafkaproto.messages import FeatureLevelRecord
from kafkaproto.protocol.addresses import Address, AddressMap, parse_voter_list
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.levels import CONTROLLER_REGISTRATION_LEVEL
from kafkaproto.protocol.releases import (
    KRAFT_VERSION,
    METADATA_VERSION,
    RELEASES,
    infer_release,
    is_since,
    release_facts,
)
from kafkaproto.sets import SchemaSet
from kafkaproto.tools.connection_options import CONNECT_TO, EXPECT_CLUSTER_ID, format_option
from kafkaproto.tools.runner import ToolError
from mockcontroller.decisions.features.validation import FeatureContext, Update, range_map
from mockcontroller.decisions.release_changes import KRAFT_VERSION_UPGRADE, UNREGISTERS_CONTROLLERS
from mockcontroller.metadata.address_redaction import LEFT_OUT_HOST
from mockcontroller.metadata.bootstrap import MIN_INSYNC_REPLICAS
from mockcontroller.metadata.registrations import Endpoint
from mockcontroller.options.behaviour import VANILLA, Behaviour
from mockcontroller.storage.directory import MetadataDirectory
from mockcontroller.storage.effective_options import voters_of
from mockcontroller.storage.errors import DirectoryError
from mockcontroller.storage.loader import formatted_level, load
from mockcontroller.storage.node_probe import parse_voters
from mockcontroller.storage.remote_log import LiveCluster, read_cluster
from mockcontroller.storage.replay import Progress
from mockcontroller.storage.unknown_records import UnknownRecords
from mockcontroller.upgrade.blockers import UpgradeContext
from mockcontroller.upgrade.cluster import Properties, Upgrade, format_names
from mockcontroller.upgrade.remedies import Connection

if TYPE_CHECKING:
    from mockcontroller.decisions.configs.rules import ConfigRules

_PLACEHOLDER = "HOST:PORT"
_NO_NODE = -1
"""As the id of the deciding node, it makes validation check the active controller like any other."""


class UpgradeSource:
    """Reads the cluster that the options name. Raises ``ClientError``, ``DirectoryError`` or ``ToolError``."""

    def __init__(
        self,
        options: argparse.Namespace,
        config: ClientConfig,
        codec: SchemaSet,
        report: Callable[[Progress], None],
        say: Callable[[str], object],
    ) -> None:
        self._options, self._config = options, config
        self._files = dict(_read_files(options.server_properties))
        self._unknown = unknown = UnknownRecords(SchemaSet.from_path(*options.schemas) if options.schemas else None)
        self._live: LiveCluster | None = None
        if options.source is None:
            self._live = read_cluster(
                options.bootstrap_controller or options.bootstrap_server, brokers=options.bootstrap_controller is None,
                codec=codec, config=config, report=report, say=say, unknown=unknown,
            )  # fmt: skip
            self._directory, self._loaded = self._live.directory, self._live.loaded
        else:
            self._directory = MetadataDirectory.find(options.source)
            self._loaded = load(self._directory, codec=codec, report=report, unknown=unknown)
        self._image = self._loaded.image
        self._image.abort_transaction()
        self._quorum = None if self._live is None else self._live.quorum
        self._voters = voters_of(self._directory, self._loaded)
        self._leader_id = self._image.quorum.leader_id
        if self._directory.quorum_state is not None and self._directory.quorum_state.leader_id >= 0:
            self._leader_id = self._directory.quorum_state.leader_id
        self._brokers: dict[int, Probe] = {}
        self._controllers: dict[int, Probe] = {}
        self._say = say
        self._found_unexpected_node = False
        if self._live is not None:
            trio.run(self._probe, self._live)
        self._cluster_id = self._find_cluster_id()

    def build(
        self, updates: Sequence[Update], static: tuple[int, ...] | None, gone: Iterable[int], rules: ConfigRules | None
    ) -> Upgrade:
        """``static`` overrides the active controller's ``controller.quorum.voters``."""
        image, voters = self._image, self._voters
        unchecked = [*self._recover_levels(), *self._gaps()]
        assumptions: list[str] = []
        probes = (*self._brokers.items(), *self._controllers.items())
        properties = {node_id: probe.static for node_id, probe in probes if probe.static is not None}
        listed = {node_id: frozenset(parse_voters(values)) for node_id, values in (self._files | properties).items()}
        for node_id, values in self._files.items():
            # The file is what the node starts with next. The running node knows what its placeholders resolve to.
            running = properties.get(node_id, {})
            properties[node_id] = {name: running.get(name) if text is None else text for name, text in values.items()}
            if running and running.get(MIN_INSYNC_REPLICAS, "1") != properties[node_id].get(MIN_INSYNC_REPLICAS, "1"):
                # The value depends on whether the node restarts.
                properties[node_id] = {**properties[node_id], MIN_INSYNC_REPLICAS: None}
        if static is not None:
            listed = {}
        elif not voters:
            voters = tuple(image.registrations)
            unchecked.append("Which controllers are voters: pass --static-voters. Until then, all count as voters.")
        if image.quorum.kraft_version == 0:
            voters = static = voters if static is None else static
        elif static is None:
            static = tuple(sorted(listed.get(self._leader_id, ())))
            if self._leader_id not in listed:
                assumptions.append("controller.quorum.voters is not set. If it is, pass --static-voters.")
        patched, reason = self._detect_patch()
        registers = image.features.at_least(CONTROLLER_REGISTRATION_LEVEL)
        advertised = {
            node_id: probe.versions.supported_features
            for node_id, probe in self._controllers.items()
            if METADATA_VERSION in probe.versions.supported_features and (node_id == self._leader_id or not registers)
        }
        features = FeatureContext(
            image, release_facts(RELEASES[-1]), _NO_NODE, static, patched, frozenset(filter(self._is_silent, voters)),
            self._release(self._leader_id), advertised,
        )  # fmt: skip
        context = UpgradeContext(
            frozenset(voters), Behaviour(escalate=True) if patched else VANILLA,
            None if self._quorum is None else self._is_running, rules, self._connection(assumptions),
        )  # fmt: skip
        return Upgrade(
            features, context, tuple(updates), self._options.release_version, self._leader_id, frozenset(gone),
            properties, listed, (reason, *assumptions), tuple(unchecked), cluster_id=self._cluster_id,
            fetch_ages_ms=self._find_fetch_ages(),
        )  # fmt: skip

    def _find_cluster_id(self) -> str | None:
        """The id of the cluster that was read. Raises ``ToolError`` if a directory lacks the expected one."""
        if self._live is not None and self._live.discovery is not None:
            return self._live.discovery.identity.cluster_id
        cluster_id = None if self._directory.meta is None else self._directory.meta.cluster_id
        expected = self._config.expect_cluster_id
        if expected is not None and cluster_id != expected:
            finding = "has no cluster id" if cluster_id is None else f"belongs to cluster {cluster_id}"
            raise ToolError(f"{EXPECT_CLUSTER_ID} {expected}: {self._options.source} {finding}")
        return cluster_id

    def _find_fetch_ages(self) -> dict[int, int | None]:
        if self._quorum is None:
            return {}
        node_ids = {replica.replica_id for replica in (*self._quorum.voters, *self._quorum.observers)}
        # The ages of running nodes would only make two reports on the same cluster differ.
        silent_ids = [node_id for node_id in node_ids if not self._quorum.is_fetching(node_id)]
        return {node_id: self._quorum.find_fetch_age_ms(node_id) for node_id in silent_ids}

    async def _probe(self, live: LiveCluster) -> None:
        assert live.discovery is not None
        async with aclosing(live.discovery) as discovery:
            await self._probe_running_nodes(live, discovery)
            if live.leader_address in discovery.identity.unverified:
                await self._recheck_leader(live.leader_address, discovery)

    async def _recheck_leader(self, address: Address, discovery: Discovery) -> None:
        """The log was read before any id was known. The nodes that it names may since have shown whose it is."""
        if discovery.identity.cluster_id is not None:
            await discovery.connect_to_advertised(
                CONTROLLER, self._leader_id, [address], discovery.pool.make_node_deadline()
            )
        if address not in discovery.identity.unverified:
            return
        if discovery.identity.cluster_id is not None or self._found_unexpected_node:
            error = ClusterIdError(
                address, f"seems to belong to another cluster (pass {EXPECT_CLUSTER_ID} to verify it)"
            )
            discovery.book.explain(error)
            raise error

    async def _probe_role(
        self, discovery: Discovery, role: str, addresses: Mapping[int, Sequence[Address]]
    ) -> dict[int, Probe]:
        probes, failures = await probe_members(discovery, role, addresses)
        if any(isinstance(error, ClusterIdError | WrongNodeError) for error in failures.values()):
            self._found_unexpected_node = True
        if failures:
            first_error = next(iter(failures.values()))
            self._say(f"warning: {format_names(role, failures)} could not be asked: {first_error}")
        return probes

    async def _probe_running_nodes(self, live: LiveCluster, discovery: Discovery) -> None:
        """Ask the leader, and the nodes that fetch from it. Another process may have a silent node's address by now."""
        assert live.leader_address is not None
        self._controllers = await self._probe_role(discovery, CONTROLLER, {self._leader_id: [live.leader_address]})
        if live.quorum is None:
            return
        image = self._image
        brokers = {
            node_id: self._matching(broker.endpoints)
            for node_id, broker in image.brokers.items()
            if not broker.fenced and live.runs(node_id)
        }
        self._brokers = await self._probe_role(discovery, BROKER, brokers)
        addresses = live.quorum.list_addresses()
        for probe in (*self._brokers.values(), *self._controllers.values()):
            addresses = {node_id: [address] for node_id, address in parse_voters(probe.static).items()} | addresses
        addresses |= {node_id: self._matching(record.endpoints) for node_id, record in image.registrations.items()}
        others = {node: at for node, at in addresses.items() if node != self._leader_id and self._is_running(node)}
        self._controllers |= await self._probe_role(discovery, CONTROLLER, others)

    def _matching(self, endpoints: Iterable[Endpoint]) -> list[Address]:
        """The addresses of the listeners that use the client's security protocol."""
        protocol = self._config.security_protocol
        return _addresses(endpoint for endpoint in endpoints if endpoint.security_protocol == protocol)

    def _is_running(self, controller_id: int) -> bool:
        assert self._live is not None
        broker, controller = self._image.brokers.get(controller_id), self._image.registrations.get(controller_id)
        fetches = self._live.runs(controller_id)
        if not fetches or broker is None or controller_id in self._voters:
            return fetches
        # The fetches may come from a broker that has taken over the id. If in doubt, the guarded command decides.
        probe = self._brokers.get(controller_id)
        properties = (probe and probe.static) or self._files.get(controller_id) or {}
        return controller is not None and "controller" in (properties.get("process.roles") or "")

    def _is_silent(self, voter_id: int) -> bool:
        """Whether the voter cannot have reported its kraft.version range to the current leader."""
        voters = () if self._quorum is None else self._quorum.voters
        never_fetched = any(voter.replica_id == voter_id and voter.last_fetch_timestamp < 0 for voter in voters)
        too_old = not is_since(self._release(voter_id) or RELEASES[-1], KRAFT_VERSION_UPGRADE)
        return voter_id != self._leader_id and (never_fetched or too_old)

    def _release(self, controller_id: int) -> str | None:
        if controller_id in self._controllers:
            return infer_release(self._controllers[controller_id].versions.supported_features)
        registration = self._image.registrations.get(controller_id)
        return None if registration is None else infer_release(range_map(registration.features))

    def _detect_patch(self) -> tuple[bool, str]:
        fork, stock = "The controllers have the decommission patch", "The nodes run stock Apache Kafka"
        if self._options.behaviour is not None:
            patched = self._options.behaviour == "patched"
            return patched, f"{fork if patched else stock}, as --behaviour says."
        leader, release = self._controllers.get(self._leader_id), self._release(self._leader_id)
        if leader is None or release is None or is_since(release, UNREGISTERS_CONTROLLERS):
            return False, f"{stock}. For the fork, pass --behaviour patched."
        if ApiKey.UNREGISTER_CONTROLLER in leader.versions.apis:
            return True, f"{fork}, and keep it: the active controller runs {release} and has API key 94."
        return False, f"{stock}: the active controller does not have API key 94."

    def _recover_levels(self) -> Iterator[str]:
        """Fill in the finalized levels if the log has none."""
        if self._image.features.metadata_version is not None:
            return
        leader = self._controllers.get(self._leader_id)
        levels, source = dict(leader.versions.finalized_features if leader else {}), "the active controller"
        if self._live is None:
            levels, source = {METADATA_VERSION: formatted_level(self._directory) or 0}, "bootstrap.checkpoint"
        if not levels.get(METADATA_VERSION):
            reason = f"neither the log nor {source} has a metadata.version, so the upgrade cannot be checked"
            raise DirectoryError(self._options.source or self._directory.root, reason)
        for name in levels.keys() - {KRAFT_VERSION}:
            self._image.features.set_level(FeatureLevelRecord(name=name, feature_level=levels[name]), 0)
        yield f"The log has no metadata.version, which brokers need to start. The level comes from {source}."

    def _gaps(self) -> Iterator[str]:
        loaded, state = self._loaded, self._directory.quorum_state
        missing = f"Records from offset {loaded.end_offset} on"
        if loaded.dropped is not None:
            yield f"{missing}: the log is truncated (dropped {loaded.dropped.dropped_bytes} bytes). Copy it again."
        elif state is not None and state.leader_id >= 0 and state.leader_epoch > loaded.epoch:
            yield f"{missing}: the log ends in epoch {loaded.epoch}, but the quorum reached {state.leader_epoch}."
        elif self._live is None and not loaded.log_bytes:
            yield f"{missing}: there is a snapshot, but no log after it."
        yield from (f"Unknown records: {line}." for line in self._unknown.lines())
        if self._live is not None and self._quorum is None:
            yield "Which nodes are running: that needs DESCRIBE permission on the cluster."
        if self._live is not None and self._live.discovery is not None and self._live.discovery.identity.unverified:
            addresses = ", ".join(map(str, sorted(self._live.discovery.identity.unverified)))
            yield f"Whether the nodes at {addresses} belong to this cluster: pass {EXPECT_CLUSTER_ID}."

    def _connection(self, assumptions: list[str]) -> Connection:
        options, image = self._options, self._image
        controllers = options.bootstrap_controller or self._join(self._controllers, self._list_voter_endpoints())
        brokers = options.bootstrap_server
        if brokers is None and not image.features.at_least(CONTROLLER_REGISTRATION_LEVEL):
            brokers = self._join(self._brokers, [broker.endpoints for broker in image.brokers.values()])
            assumptions.append("The commands can reach the brokers. Below 3.7-IV0, tools cannot use controllers.")
        if self._live is None:
            assumptions.append(
                "The copy is current. The commands use the addresses in it, or HOST:PORT if it has none."
            )
        at_controllers = self._format_options("--bootstrap-controller", controllers, options.bootstrap_controller)
        if not brokers:
            return Connection(at_controllers, at_controllers)
        return Connection(self._format_options("--bootstrap-server", brokers, options.bootstrap_server), at_controllers)

    def _format_options(self, bootstrap_option: str, addresses: str, given: str | None) -> tuple[str, ...]:
        arguments = [*format_option(bootstrap_option, addresses)]
        if self._options.command_config is not None:
            arguments += format_option("--command-config", str(self._options.command_config))
        for entry in AddressMap.parse(self._config.connect_to).format_entries():
            arguments += format_option(CONNECT_TO, entry)
        # An address that the operator did not choose may lead to another cluster where the command runs.
        needs_pin = given is None or self._config.expect_cluster_id is not None
        if needs_pin and self._cluster_id is not None:
            arguments += format_option(EXPECT_CLUSTER_ID, self._cluster_id)
        return tuple(arguments)

    def _list_voter_endpoints(self) -> Iterator[list[Endpoint]]:
        """Each voter's registered endpoints. A wildcard is replaced by its address in a voter list, if one is given."""
        listed = parse_voters({STATIC_VOTERS: getattr(self._options, "static_voters", None)})
        for properties in self._files.values():
            listed = parse_voters(properties) | listed
        for node_id, registration in self._image.registrations.items():
            if node_id not in self._voters:
                continue
            endpoints = list(registration.endpoints)
            if endpoints and node_id in listed and Address(endpoints[0].host, endpoints[0].port).is_wildcard:
                endpoints[0] = endpoints[0]._replace(host=listed[node_id].host, port=listed[node_id].port)
            yield endpoints

    def _join(self, probes: dict[int, Probe], registered: Iterable[Sequence[Endpoint]]) -> str:
        """A bootstrap list: addresses that responded, or else registered ones."""
        if self._live is not None and self._cluster_id is None:
            # The command could not pin the cluster, so the operator must choose the address.
            return _PLACEHOLDER
        addresses = [probe.address for probe in probes.values()]
        if not addresses:
            for endpoints in registered:
                candidates = self._matching(endpoints) or _addresses(endpoints)
                addresses += [address for address in candidates if not address.is_wildcard][:1]
        return ",".join(map(str, addresses[:5])) or _PLACEHOLDER


def _addresses(endpoints: Iterable[Endpoint]) -> list[Address]:
    return [Address(endpoint.host, endpoint.port) for endpoint in endpoints if endpoint.host != LEFT_OUT_HOST]


def _read_files(arguments: Iterable[str]) -> Iterator[tuple[int, Properties]]:
    """Read each ``[ID=]FILE``. A value with a placeholder is unknown, since only the node's machine can resolve it."""
    seen = set()
    for argument in arguments:
        prefix, _, rest = argument.partition("=")
        node_id, path = (int(prefix), rest) if rest and prefix.isdecimal() else (None, argument)
        try:
            values = read_properties(Path(path))
        except (OSError, ValueError) as error:
            raise ToolError(f"--server-properties {path}: {getattr(error, 'strerror', None) or error}") from None
        with suppress(ConfigError):
            node_id = ServerProperties(ResolvedProperties(values)).node_id if node_id is None else node_id
        if node_id is None or node_id in seen:
            reason = "no valid node.id; give the id as ID=FILE" if node_id is None else f"node {node_id} is given twice"
            raise ToolError(f"--server-properties {path}: {reason}")
        seen.add(node_id)
        voters = values.get(STATIC_VOTERS, "")
        try:
            if "${" not in voters:
                parse_voter_list(voters)
        except ValueError as error:
            raise ToolError(f"--server-properties {path}: {STATIC_VOTERS}: {error}") from None
        yield node_id, {name: None if "${" in value else value.strip() for name, value in values.items()}
