"""Plans a restart with edited files, before any node has them."""

from javaproperties import dumps

from .planner import request_report

READY = "ready"
DECISION = "needs a decision"
NOT_READY = "not ready"


def write_edited_files(cluster, changes):
    """Write a copy of each node's file with these changes, and return the option that passes them."""
    paths = []
    for node in cluster.nodes.values():
        path = cluster.directory / f"edited-{node.node_id}.properties"
        path.write_text(dumps({name: text for name, text in (node.settings | changes).items() if text is not None}))
        paths.append(str(path))
    return ["--server-properties", *paths]


def plan_edit(cluster, changes, *options):
    return request_report(cluster, "plan", "--restart-all", *options, *write_edited_files(cluster, changes))


def check_verdict(report, readiness, *phrases):
    """Check the verdict, and that one finding has all the phrases. A single node is ready only with outages."""
    texts = [*report["blockers"], *report["warnings"]]
    assert report["readiness"].startswith(readiness), (report["readiness"], texts)
    assert not phrases or any(all(phrase in text for phrase in phrases) for text in texts), texts
