"""A run's connections to its cluster, which last through the restart of any one node."""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import aclosing, asynccontextmanager
from dataclasses import replace

import trio

from kafkaproto.client import AdminClient, AdminError, ClientError, UnsupportedByServerError
from kafkaproto.client.address_book import BROKER, CONTROLLER
from kafkaproto.client.connection import Connection
from kafkaproto.client.discovery import Discovery
from kafkaproto.client.node_configs import read_own_configs
from kafkaproto.kraft.diagnosis import remedies
from kafkaproto.kraft.metadata.image import Image
from kafkaproto.messages.describe_configs_response import DescribeConfigsResourceResult
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.unknown import Unknown
from kafkaupgrade.inspection.command_options import add_connection, tools_need_brokers
from kafkaupgrade.inspection.inputs import Inputs
from kafkaupgrade.inspection.live import ClusterInspector
from kafkaupgrade.inspection.shutdowns import Shutdown, StopRecord, read_shutdowns, read_stop
from kafkaupgrade.inspection.transient_errors import is_transient
from kafkaupgrade.rollout.cluster.roll_call import call_roll, find_closed_ports
from kafkaupgrade.rollout.state.records import Approval, Contact

FactsListener = Callable[[ClusterFacts], Awaitable[None]]


def get_bootstrap(inputs: Inputs) -> str:
    """Return the operator's bootstrap list, of either role."""
    return inputs.bootstrap_controllers or inputs.bootstrap_servers or ""


def list_spare_addresses(facts: ClusterFacts, inputs: Inputs, batch_size: int = 1) -> list[str]:
    """Return addresses of further nodes of the bootstrap list's role, so many that no batch has them all."""
    addresses = map(str, _list_addresses(facts, BROKER if inputs.bootstrap_controllers is None else CONTROLLER))
    given = get_bootstrap(inputs).split(",")
    return [address for address in addresses if address not in given][: batch_size + 1]


def _list_addresses(facts: ClusterFacts, role: str) -> list[Address]:
    nodes = facts.brokers if role == BROKER else facts.controllers
    return [node.address for node in nodes.values() if node.address is not None]


def list_contacts(members: Iterable[Member]) -> dict[int, Contact | None]:
    """Return where each node has responded. A controller's listener opens before that of its broker."""
    contacts: dict[int, Contact | None] = {}
    for member in members:
        roles = ((CONTROLLER, member.controller), (BROKER, member.broker))
        responses = [Contact(name, role.address) for name, role in roles if role and role.address is not None]
        contacts[member.node_id] = next(iter(responses), None)
    return contacts


def _expect_cluster(inputs: Inputs, cluster_id: str) -> Inputs:
    return replace(
        inputs,
        config=replace(inputs.config, expect_cluster_id=cluster_id),
        broker_config=inputs.broker_config and replace(inputs.broker_config, expect_cluster_id=cluster_id),
        controller_config=inputs.controller_config and replace(inputs.controller_config, expect_cluster_id=cluster_id),
    )


class ClusterAccess:
    """Reaches only the cluster with this id, if any. It reads the log once for the gates and once for the plans.

    ``on_facts`` gets the result of each inspection before its caller does, and may raise in its place.
    """

    def __init__(
        self, inputs: Inputs, cluster_id: str | None, approval: Approval | None, on_facts: FactsListener | None = None
    ) -> None:
        self._on_facts = on_facts
        self.has_approved_bootstrap = approval is not None and get_bootstrap(inputs) == approval.bootstrap
        # Other addresses may be meant for another cluster, and the spare ones would hide that.
        spare_addresses = approval.spare_addresses if approval is not None and self.has_approved_bootstrap else []
        bootstrap = ",".join([get_bootstrap(inputs), *spare_addresses])
        if cluster_id is not None:
            inputs = _expect_cluster(inputs, cluster_id)
        self._inputs = replace(
            inputs,
            bootstrap_controllers=inputs.bootstrap_controllers and bootstrap,
            bootstrap_servers=inputs.bootstrap_servers and bootstrap,
            spare_addresses=spare_addresses,
            on_image=self._keep_image,
        )
        self.last_image: Image | None = None
        """The metadata of the last inspection that has read the log."""
        self._gate_inspector = ClusterInspector(replace(self._inputs, for_gate=True))
        self._plan_inspector = ClusterInspector(self._inputs)
        self._on_image = inputs.on_image
        self._cluster_id = cluster_id
        self.last_facts: ClusterFacts | None = None
        self.is_unreachable = False
        """Whether the last inspection that ended has failed for lack of a response."""
        self.inspection_count = 0
        """How many inspections have returned facts."""
        self._inspection_lock = trio.Lock()
        self._begun_count = 0
        self._last_success: tuple[ClusterInspector, int] | None = None
        """The source of ``last_facts``, and how many inspections had begun before."""

    def _keep_image(self, image: Image) -> None:
        self.last_image = image
        self._on_image(image)

    async def aclose(self) -> None:
        """Close all connections."""
        async with aclosing(self._gate_inspector):
            await self._plan_inspector.aclose()

    async def inspect_for_gate(self) -> ClusterFacts:
        """Return the facts for a gate. Raises ``ClientError``."""
        return await self._inspect(self._gate_inspector)

    async def inspect_for_plan(self) -> ClusterFacts:
        """Return the facts for a plan. Raises ``ClientError``."""
        return await self._inspect(self._plan_inspector)

    async def _inspect(self, inspector: ClusterInspector) -> ClusterFacts:
        facts = await self._inspect_or_share(inspector)
        if self._on_facts is not None:
            await self._on_facts(facts)
        return facts

    async def _inspect_or_share(self, inspector: ClusterInspector) -> ClusterFacts:
        """Inspect, or share the result of another task's inspection that has begun since this call."""
        earlier_count = self._begun_count
        async with self._inspection_lock:
            if self._last_success is not None and self.last_facts is not None:
                source, number = self._last_success
                if source is inspector and number >= earlier_count:
                    return self.last_facts
            number = self._begun_count
            self._begun_count += 1
            try:
                self.last_facts = await inspector.inspect()
            except ClientError as error:
                self.is_unreachable = is_transient(error)
                raise
            self._last_success = (inspector, number)
            self.inspection_count += 1
            self.is_unreachable = False
            return self.last_facts

    async def call_roll(self, contacts: Mapping[int, Contact]) -> dict[int, str]:
        """Return the reason for each of these nodes that does not respond."""
        return await call_roll(self._inputs, contacts)

    async def find_closed_ports(self, contacts: Mapping[int, Contact]) -> list[int]:
        """Return those of these nodes whose hosts refuse a connection."""
        return await find_closed_ports(self._inputs, contacts) if contacts else []

    async def read_shutdowns(self, facts: ClusterFacts, epochs: Mapping[int, int]) -> dict[int, Shutdown | Unknown]:
        """Return how these brokers have ended, if a gate has read the log. Raises ``ClientError``."""
        async with self._inspection_lock:
            history = self._gate_inspector.log_history
            return {} if history is None else await read_shutdowns(history, facts, epochs)

    async def read_stop(self, facts: ClusterFacts, stop: StopRecord) -> Shutdown | Unknown | None:
        """Return how this process has ended, or ``None`` if no gate has read the log. Raises ``ClientError``."""
        async with self._inspection_lock:
            history = self._gate_inspector.log_history
            return None if history is None else await read_stop(history, facts, stop)

    def describe_connection(self) -> remedies.Connection:
        """Return the options by which printed commands reach the cluster, even if no node has responded."""
        if self.last_facts is not None:
            return self.last_facts.connection
        facts = ClusterFacts.build_unknown(Unknown("no node has responded"))
        if self._cluster_id is not None:
            facts = replace(facts, cluster_id=self._cluster_id)
        return add_connection(facts, self._inputs, controllers=(), brokers=()).connection

    @asynccontextmanager
    async def connect(self, address: Address, role: str = BROKER) -> AsyncIterator[tuple[Connection, float]]:
        """Yield a new connection to a node, and the deadline for its requests. Raises ``ClientError``."""
        config = self._inputs.for_controllers if role == CONTROLLER else self._inputs.for_brokers
        async with aclosing(Discovery([address], role, config, self._inputs.connect)) as discovery:
            deadline = discovery.pool.make_node_deadline()
            yield await discovery.connect(address, deadline), deadline

    async def read_configs(self, member: Member) -> Sequence[DescribeConfigsResourceResult] | None:
        """Return a node's effective configs, or ``None`` if this access does not show them. Raises ``ClientError``."""
        # The roles of a combined node apply dynamic configs separately, and the broker has the records.
        address = member.roles[-1].address
        if address is None:
            return None
        role = CONTROLLER if member.broker is None else BROKER
        async with self.connect(address, role) as (connection, deadline):
            try:
                return await read_own_configs(connection, [member.node_id], None, deadline, synonyms=True)
            except UnsupportedByServerError:
                return None
            except AdminError as error:
                if error.code != ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
                    raise
                return None

    def make_admin(self, facts: ClusterFacts, *, needs_controllers: bool = False) -> AdminClient:
        """Create a client of the role that the plan's commands use. Raises ``ClientError`` if none has responded."""
        inputs = self._inputs
        uses_brokers = not needs_controllers and (inputs.bootstrap_servers is not None or tools_need_brokers(facts))
        role = BROKER if uses_brokers else CONTROLLER
        given = inputs.bootstrap_servers if uses_brokers else inputs.bootstrap_controllers
        bootstrap = given or ",".join(map(str, _list_addresses(facts, role)))
        if not bootstrap:
            raise ClientError(f"this step needs a {role}, and none can be reached from here")
        if uses_brokers:
            return AdminClient(bootstrap_servers=bootstrap, config=inputs.for_brokers, connect=inputs.connect)
        return AdminClient(bootstrap_controllers=bootstrap, config=inputs.for_controllers, connect=inputs.connect)
