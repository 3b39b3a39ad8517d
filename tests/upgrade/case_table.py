"""Registers upgrade cases, and formats their rows in the summary table."""

from __future__ import annotations

from .node import COMBINED, CONTROLLER
from .planner import request_plan
from .upgrade import DYNAMIC_QUORUM, upgrade

THREE_VOTERS = (COMBINED, CONTROLLER, CONTROLLER)
OLD_NODES = ("broker", "controller")


class CaseTable(dict):
    """Cases by name. Each takes an empty cluster, and returns its row of the table."""

    def register(self, target, causes=OLD_NODES, omitted=(), *, convert=False, avoidable_outage=False):
        """Register a function that builds a cluster. It may return a function that checks the executed plan.

        ``convert`` also requests a dynamic quorum. The other arguments are those of `upgrade`.
        """

        def decorate(build):
            def run(cluster):
                if convert:
                    cluster.options.append(DYNAMIC_QUORUM)
                check_result = build(cluster)
                if not cluster.topics:
                    cluster.topics.create("orders")
                report, observer = upgrade(
                    cluster, target, causes=causes, omitted=omitted, avoidable_outage=avoidable_outage
                )
                if check_result is not None:
                    check_result(report)
                goal = f"{target}, dynamic" if convert else target
                return format_row(build.__name__, build.__doc__, goal, report, observer)

            self[build.__name__] = run
            return build

        return decorate


def format_row(name, description, goal, report, observer):
    """Format a case's row. The last two columns count the stops of nodes, and those with an announced outage."""
    cells = [f"`{name}`", description, goal, report["outcome"], len(report["plan"])]
    cells += [observer.stops, observer.stops_with_outage]
    return f"| {' | '.join(map(str, cells))} |"


def declare_gone(cluster, *node_ids):
    """Destroy nodes, and name them with ``--gone``. Without that, no plan may remove them."""
    for node_id in node_ids:
        cluster.destroy(node_id)
    cluster.wait_until_down(*node_ids)
    plan = request_plan(cluster, "4.4")["plan"]
    assert [step for step in plan if step["phase"] == "stale-nodes" or step["kind"] == "reassign"] == []
    assert not any("remove-controller" in (step["command"] or "") for step in plan)
    cluster.options += ["--gone", ",".join(map(str, node_ids))]
