"""The shape of a check: what it records before a restart, how it compares afterwards, and its stored form.

docs/dev/recipes.md has the recipe for a new one.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import ClassVar, Generic, TypeVar

from kafkaupgrade.facts.cluster import ClusterFacts
from kafkaupgrade.facts.members import Member
from kafkaupgrade.facts.roles import Broker
from kafkaupgrade.rollout.cluster.partition_requests import PartitionKey, PartitionState, read_partitions
from kafkaupgrade.rollout.context import RunContext
from kafkaupgrade.rollout.errors import StepError
from kafkaupgrade.rollout.state.records import Evidence, PendingRestart
from kafkaupgrade.rollout.verification.config_settings import Setting
from kafkaupgrade.rollout.verification.coverage import Coverage
from kafkaupgrade.rollout.verification.gates import RoundCheck

Record = TypeVar("Record")


@dataclass
class StoppingNode:
    """A node that has passed its gate with these facts, and is about to restart."""

    context: RunContext
    facts: ClusterFacts
    node_id: int
    members: Mapping[int, Member]
    """All nodes as the plan saw them, with the operator's files."""
    _partitions: list[PartitionState] | None = None

    @property
    def member(self) -> Member:
        """This node among the ``members``."""
        return self.members[self.node_id]

    @property
    def broker(self) -> Broker | None:
        """Its broker, unless it is only a controller."""
        return None if self.member.broker is None else self.facts.brokers.get(self.node_id)

    async def read_partitions(self) -> list[PartitionState]:
        """Return the visible partitions of which it has a replica. Raises ``ClientError``."""
        if self._partitions is None:
            states = await read_partitions(self.context.access, self.facts)
            self._partitions = [state for state in states if self.node_id in state.replicas]
        return self._partitions


@dataclass
class RestartedNode:
    """What the checks of one new process share."""

    context: RunContext
    node_id: int
    evidence: Evidence
    on_round: RoundCheck
    """A check that waits passes this to `retry_check`, so that a crash is not waited out."""
    pending: PendingRestart | None = None
    """``None`` if the node has restarted between two runs."""
    is_new_process: bool = True
    """Whether the present round shows the new process. COMMAND may return before it has stopped the old one."""
    settings: Mapping[str, Setting] | None = None
    """Its configs at their last comparison, if there was one."""
    expected_configs: set[str] = field(default_factory=set)
    """The configs whose changes the operator or the plan has named."""
    compared_partitions: set[PartitionKey] = field(default_factory=set)
    """Those whose first offsets were read before and after the restart, and show no loss."""
    withheld_partitions: set[PartitionKey] = field(default_factory=set)
    """Those for which it must not be elected, since it may lack their oldest records."""
    coverage: Coverage = field(default_factory=Coverage)

    def find_broker(self, facts: ClusterFacts) -> Broker | None:
        """Return its broker, unless it is only a controller."""
        member = self.context.find_member(facts, self.node_id)
        return None if member is None else member.broker


class Check(ABC, Generic[Record]):
    """One check of one restart. Most override only `record` and `compare`.

    The other methods are the further stages, in their order. Each stops the run by raising ``StepError``. Otherwise the
    check notes in its coverage what it has verified, and what it could not.
    """

    name: ClassVar[str]
    """The key of its record in the state file. It also completes "its ..." in an ending."""
    record_type: ClassVar[type]
    """The ``TypedDict`` of its record, which is stored as it is. A key that a later release adds is ``NotRequired``."""
    is_for_brokers: ClassVar[bool] = False
    """Whether it is left out for a node that is only a controller."""
    handles_missing_record: ClassVar[bool] = False
    """Whether it decides itself what to report without a record. Any other is then listed as not verified."""

    def __init__(self, node: RestartedNode) -> None:
        self._node = node
        self._context = node.context
        self._node_id = node.node_id
        self._coverage = node.coverage
        self.before: Record | None = node.evidence.get(self.name)
        """The record, unless the node was down or an earlier release of this tool has begun the restart."""

    @classmethod
    @abstractmethod
    async def record(cls, node: StoppingNode) -> Record | None:
        """Return what the node has or does, without any secret. ``None`` means that it cannot be read."""

    async def renew_record(self, node: StoppingNode) -> Record | None:
        """Return the record for a repeated restart. Most keep the first, since that attempt may have done damage."""
        return self.before

    async def compare_early(self, facts: ClusterFacts) -> None:
        """Look for a loss that cannot wait until the cluster is healthy. This runs in each round of each wait."""

    async def add_advice(self, facts: ClusterFacts, failure: StepError) -> None:
        """Add to the early failure of any check what else its repair needs."""

    async def compare(self, facts: ClusterFacts) -> None:
        """Compare the node with the record, once it has passed its gate and before it leads."""

    async def begin_watch(self, facts: ClusterFacts) -> float:
        """Return for how many seconds the cluster must now be watched for this check."""
        return 0

    async def check_round(self, facts: ClusterFacts) -> None:
        """Look for a failure that the watch would wait out."""

    async def extend_watch(self, facts: ClusterFacts) -> float:
        """Return for how many more seconds the cluster must be watched. This is repeated until no check needs any."""
        return 0

    async def end_watch(self, facts: ClusterFacts) -> bool:
        """Return whether this check has changed the cluster after the watch, so that the gate must pass again."""
        return False

    async def check_service(self, facts: ClusterFacts) -> None:
        """Check what a broker does only once it leads its partitions again."""

    def record_verified(self, facts: ClusterFacts) -> Record | None:
        """Return the record that the node's account keeps, if a restart between two runs must be compared too."""
        return None
