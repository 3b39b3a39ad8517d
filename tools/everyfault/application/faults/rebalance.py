"""The rebalance in which the application loses its partitions."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from everyfault.application.faults.cluster_change import ClusterChange
from everyfault.application.faults.delivery_fault import FaultCoverage, Place, Rank
from everyfault.application.faults.mock_triggers import HeldRequest
from everyfault.application.kafka.coordinators import remove_members
from everyfault.application.model.omissions import Omission
from everyfault.application.run.run_context import RunContext, list_application_requests
from everyfault.cases.broker_apis import JOIN_APIS


class Rebalance(ClusterChange):
    """Removes the application from its consumer group, just before the request is handled.

    This fault finds an application that commits unfinished work when it loses a partition, or that commits offsets
    outside its transaction.
    """

    name = "rebalance"
    effect = "it loses its partitions during {request}"
    default_apis = ("Produce",)
    is_default = True
    ranks = (Rank(80, "Produce", Place.FIRST), Rank(260, "OffsetCommit", Place.FIRST))
    disturbs_request = False
    exit_remark = "a rebalance ended the application, and it was restarted"

    @classmethod
    def can_affect(cls, apis: Collection[str]) -> bool:
        return not JOIN_APIS.isdisjoint(apis)

    @classmethod
    def list_service_entries(cls, apis: Collection[str]) -> Sequence[str]:
        only_commits = "OffsetCommit" in apis and "Produce" not in apis
        return [f"{cls.name}@OffsetCommit"] if only_commits and cls.can_affect(apis) else []

    @property
    def reaches_application(self) -> bool:
        return True

    async def change(self, run: RunContext, held: HeldRequest) -> None:
        if not await remove_members(run.client, list_application_requests(run.mock)):
            run.state.add_obstacle("the application is in no group at that request")

    @classmethod
    def list_omissions(cls, coverage: FaultCoverage) -> Iterator[Omission]:
        if coverage.baseline.reads_input:
            yield from super().list_omissions(coverage)
