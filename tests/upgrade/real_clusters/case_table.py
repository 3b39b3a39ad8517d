"""Registers upgrade cases, and formats their rows in the summary table."""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass

from .upgrade import DYNAMIC_QUORUM, upgrade

# The causes that the prediction reports for brokers and controllers that are too old for the target.
OLD_NODE_CAUSES = ("broker", "controller")


@dataclass(frozen=True)
class UpgradeCase:
    """A cluster to build, and the upgrade to run on it.

    Attributes:
        build: Sets up an empty cluster. It may return a function that checks the report of the executed plan.
        target: The release to upgrade to.
        causes: The kinds of blockers that the prediction must find.
        omitted_features: The features that the plan must leave out.
        convert_quorum: Whether to request a dynamic quorum too.
        avoidable_outage: Whether the plan may have unsafe steps.
        manually: Whether to use the plan's own commands in place of ``apply``.
    """

    build: Callable[..., Callable[..., None] | None]
    target: str
    causes: Collection[str] | None
    omitted_features: Collection[str]
    convert_quorum: bool
    avoidable_outage: bool
    manually: bool

    def run(self, cluster):
        """Build and upgrade the cluster, and return the case's row of the table."""
        if self.convert_quorum:
            cluster.plan_options.append(DYNAMIC_QUORUM)
        check_report = self.build(cluster)
        if not cluster.topics:
            # The upgrade runs under load, so the producer needs a topic.
            cluster.topics.create("orders")
        report, observer = upgrade(
            cluster,
            self.target,
            causes=self.causes,
            omitted_features=self.omitted_features,
            avoidable_outage=self.avoidable_outage,
            manually=self.manually,
        )
        if check_report is not None:
            check_report(report)
        goal = f"{self.target}, dynamic" if self.convert_quorum else self.target
        return format_row(self.build.__name__, self.build.__doc__, goal, report, observer)


class CaseTable(dict):
    """Cases by name. Each takes an empty cluster, and returns its row of the table."""

    def register(
        self,
        target,
        causes=OLD_NODE_CAUSES,
        omitted_features=(),
        *,
        convert_quorum=False,
        avoidable_outage=False,
        manually=False,
    ):
        """Return a decorator that registers a function as the ``build`` of an `UpgradeCase` with these arguments.

        The function's name is the case's name. Its docstring becomes a table cell, so it must be a single line.
        If the function creates no topic, the cluster gets the topic "orders".
        """

        def decorate(build):
            case = UpgradeCase(
                build,
                target,
                causes=causes,
                omitted_features=omitted_features,
                convert_quorum=convert_quorum,
                avoidable_outage=avoidable_outage,
                manually=manually,
            )
            self[build.__name__] = case.run
            return build

        return decorate


def format_row(name, description, goal, report, observer):
    """Format a case's row. The last two columns count the stops of nodes, and those with an announced outage."""
    cells = [f"`{name}`", description, goal, report["outcome"], len(report["plan"])]
    cells += [observer.stops, observer.stops_with_outage]
    return f"| {' | '.join(map(str, cells))} |"
