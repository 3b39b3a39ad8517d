"""What an operator does by the guides, and what must then be true of the hosts. Each case gets a running cluster."""

from __future__ import annotations

import json

from kafkaproto.protocol.releases import release_of
from tests.upgrade.real_clusters.polling import eventually

from . import guides
from .guides import NEW_VERSION, OLD_VERSION
from .image import format_release_directory

_APPROVAL = "yes\n"


def staging_trial_restarts_each_node_on_its_release(cluster):
    output = cluster.workstation.run(guides.TRIAL_COMMAND, typed=_APPROVAL)
    assert "Completed: " in output
    _check_nodes(cluster, OLD_VERSION, restart_count=1)
    _check_finalized_release(cluster, OLD_VERSION)


def upgrade_can_be_rolled_back_and_then_finalized(cluster):
    _upgrade_until_held(cluster)
    _check_nodes(cluster, NEW_VERSION, restart_count=1)

    cluster.workstation.run(guides.ROLLBACK_COMMAND)
    _check_nodes(cluster, OLD_VERSION, restart_count=2)

    _upgrade_until_held(cluster)
    output = cluster.workstation.run(guides.FINALIZE_COMMAND, typed=_APPROVAL)
    assert "Completed: " in output
    _check_nodes(cluster, NEW_VERSION, restart_count=3)
    _check_finalized_release(cluster, NEW_VERSION)
    cluster.workstation.run(guides.CHECK_COMMAND)


def command_starts_a_node_at_its_start_limit(cluster):
    host = cluster.nodes[2]
    restart = f"echo {{}} | sh restart-node.sh {host.name} {host.node_id}"
    # This imitates an incomplete archive: the jar that the script looks for is there, but Java exits at once.
    host.run(f"rm {format_release_directory(NEW_VERSION)}/libs/scala-library-*.jar")
    cluster.workstation.run(f"{restart} {NEW_VERSION}")
    eventually(lambda: host.read_unit_property("ActiveState") == "failed", "systemd has given up")
    assert not host.succeeds("systemctl start kafka"), "the start limit must still hold"

    cluster.workstation.run(f"{restart} {OLD_VERSION}")
    cluster.workstation.run(
        f"kafka-upgrade health --bootstrap-controller kafka1:9093 --node-id {host.node_id} --wait 600"
    )
    assert host.read_running_version() == OLD_VERSION


def playbook_and_remaining_steps_finalize_the_upgrade(cluster):
    first_step, *_ = _list_planned_steps(cluster)
    assert first_step["kind"] == "restart", "the guide would require the steps before the restarts"

    cluster.workstation.run("sh roll.sh")
    _check_finalized_release(cluster, OLD_VERSION)

    for step in _list_planned_steps(cluster):
        _take_step(cluster.workstation, step)
    _check_nodes(cluster, NEW_VERSION, restart_count=1)
    _check_finalized_release(cluster, NEW_VERSION)
    cluster.workstation.run(guides.CHECK_COMMAND)


def _upgrade_until_held(cluster):
    output = cluster.workstation.run("sh apply.sh", typed=_APPROVAL)
    assert "Held: " in output
    _check_finalized_release(cluster, OLD_VERSION)


def _list_planned_steps(cluster):
    # The exit code is 1 until the target can be finalized.
    result = cluster.workstation.try_to_run(f"{guides.PLAN_COMMAND} --format json")
    return json.loads(result.stdout)["plan"]


def _take_step(workstation, step):
    """Run the commands of a plan's step, as docs/reference/plans.md tells a script to."""
    assert (step["kind"], step["done"], step["safe"], step["pauseSeconds"]) == ("command", True, True, 0), step
    if step["health"] is not None:
        workstation.run(step["health"])
    if step["dryRun"] is not None:
        eventually(lambda: workstation.try_to_run(step["dryRun"]).returncode == 0, "the dry run succeeds")
    workstation.run(step["command"])


def _check_nodes(cluster, version, restart_count):
    """Check that each node runs this version, and has had these restarts, no crash and no kill."""
    for host in cluster.hosts:
        assert host.read_running_version() == version, host.name
        assert host.count_starts() == 1 + restart_count, host.name
        assert host.count_kills() == 0, host.name


def _check_finalized_release(cluster, version):
    # A broker learns of a new level a moment after the controller has committed it.
    prefix = f"{release_of(version)}-IV"
    eventually(lambda: cluster.read_metadata_version().startswith(prefix), f"metadata.version begins with {prefix}")


CASES = {
    "systemd-trial": staging_trial_restarts_each_node_on_its_release,
    "systemd-upgrade": upgrade_can_be_rolled_back_and_then_finalized,
    "systemd-start-limit": command_starts_a_node_at_its_start_limit,
    "ansible": playbook_and_remaining_steps_finalize_the_upgrade,
}
