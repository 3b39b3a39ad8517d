"""Plans a cluster of real nodes, and rejects whatever only the mock can do."""

from __future__ import annotations

import logging
import os
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

from kafkaproto.kraft.binaries.distribution import KafkaDistribution, parse_version
from kafkaproto.kraft.metadata.quorum import count_majority
from kafkaproto.protocol.releases import RELEASES, release_number
from mockcontroller.node.real_brokers.restart import choose_version
from mockcontroller.node.real_nodes.environment import find_build
from mockcontroller.node.real_nodes.properties import is_passed_on
from mockcontroller.options.cluster import list_own_options
from mockcontroller.options.listener_config import LOCAL_HOSTS
from mockcontroller.options.mock_only import MockOnly, check_fault_parameters, check_options
from mockcontroller.options.node_settings import Settings, read
from mockcontroller.options.table import KAFKA_HOME_VARIABLE, MAX_REAL_NODES, OPTIONS, MockOnlyError
from mockcontroller.real_kafka.tools import KafkaTools

if TYPE_CHECKING:
    from mockcontroller.node.plan import Plan
    from mockcontroller.options.listener_config import ListenerConfig
    from mockcontroller.options.node import NodeConfig

_log = logging.getLogger("mockcontroller.options")


class RealNodeConfig(NamedTuple):
    """The settings that all real nodes of a cluster share."""

    build: KafkaDistribution | None
    """The build of ``--kafka-home``."""
    is_patched: bool
    """Whether a first node is patched. The build then has the patch, so it runs no vanilla node."""
    properties: Settings
    """The properties of ``--override`` that no option of the mock covers."""

    def uses_build(self, node: NodeConfig) -> bool:
        """Return whether the build runs this node, instead of stock Kafka."""
        if self.build is None or node.release != _choose_release(self.build):
            return False
        return node.behaviour.patched or not self.is_patched

    def check_patch(self, node: NodeConfig) -> None:
        """Raise ``MockOnlyError`` for a patched node that the build does not run, or that sets ``guards``."""
        if not node.behaviour.patched:
            return
        if not self.uses_build(node):
            raise MockOnly.PATCH.build_error()
        if node.values["guards"] is not None:
            raise MockOnlyError(OPTIONS["guards"].flag, OPTIONS["guards"].mock_only)

    def choose_tools(self, node: NodeConfig) -> Callable[[], KafkaTools]:
        """Return the function that fetches the node's Kafka. Raises ``MockOnlyError``."""
        self.check_patch(node)
        if self.build is not None and self.uses_build(node):
            return partial(KafkaTools, self.build.version, build=self.build)
        return partial(KafkaTools, choose_version(str(node.values["release"])))


def plan_real_nodes(options: Mapping[str, Any], build_plan: Callable[[Mapping[str, Any]], Plan]) -> Plan:
    """Return the plan for valid options with real nodes. Raises ``MockOnlyError``, or as ``build_plan`` does."""
    check_options(options)
    options = {"behaviour": "vanilla", **options, **_raise_short_timeouts(options), "real_nodes": True}
    if "nodes" in options:
        if not isinstance(options["nodes"], str):
            options["nodes"] = tuple(options["nodes"])
        check_node_options(options["nodes"])

    home = options.get("kafka_home") or os.environ.get(KAFKA_HOME_VARIABLE)
    build = find_build(home) if home else None
    if build is not None and "nodes" not in options:
        options.setdefault("release", _choose_release(build))

    plan = build_plan(options)
    overrides = read(config=None, override=options.get("override", ()))
    config = RealNodeConfig(
        build,
        is_patched=any(node.behaviour.patched for node in plan.nodes),
        properties=Settings({name: value for name, value in overrides.items() if is_passed_on(name)}),
    )
    _check_plan(plan, config)
    return plan._replace(real_nodes=config)


def check_node_options(nodes: str | Iterable[str]) -> None:
    """Reject the settings in entries of ``--nodes`` that real nodes cannot have."""
    for own_options in list_own_options(nodes):
        check_options(own_options)


def check_listeners(listeners: Iterable[ListenerConfig]) -> None:
    """Reject a secured listener, and one that is not on loopback or advertises another address."""
    for listener in listeners:
        if listener.protocol != "PLAINTEXT":
            raise MockOnly.SECURITY.build_error()
        is_local = listener.listen.host in LOCAL_HOSTS and listener.advertised.host in LOCAL_HOSTS
        if not is_local or listener.advertised.port != listener.listen.port:
            raise MockOnly.OTHER_LISTENER.build_error()


def _check_plan(plan: Plan, config: RealNodeConfig) -> None:
    if len(plan.nodes) > MAX_REAL_NODES:
        raise MockOnly.MANY_NODES.build_error()
    check_listeners(plan.list_used_listeners())
    for parameters in plan.faults:
        check_fault_parameters(parameters)

    node_ids = {node.node_id for node in plan.nodes}
    for node in plan.nodes:
        config.check_patch(node)
        if node.absent_voters_up and not node_ids.issuperset(node.voters):
            raise MockOnly.ABSENT_VOTERS.build_error()
    first = plan.nodes[0]
    if len(node_ids.intersection(first.voters)) < count_majority(first.voters):
        raise MockOnly.NO_MAJORITY.build_error()
    if first.configs.topics and not any(node.is_broker for node in plan.nodes):
        raise MockOnly.TOPIC_WITHOUT_BROKER.build_error()
    if config.build is not None and not any(map(config.uses_build, plan.nodes)):
        raise MockOnly.OTHER_RELEASE.build_error()


def _raise_short_timeouts(options: Mapping[str, Any]) -> dict[str, int]:
    """Return the shortest usable value of each timeout that is shorter, and warn of it."""
    raised = {}
    for name, value in options.items():
        lowest = OPTIONS[name].real_lowest
        if lowest is not None and value < lowest:
            _log.warning(
                "%s is %d on real nodes, since %d would expire while they are healthy",
                OPTIONS[name].flag,
                lowest,
                value,
            )
            raised[name] = lowest
    return raised


def _choose_release(build: KafkaDistribution) -> str:
    """Return the build's release. A build that is newer than all known releases counts as the newest."""
    return next(release for release in reversed(RELEASES) if release_number(release) <= parse_version(build.version))
