"""Plans the upgrade of a controller of the fork that has marked a registration, and follows that plan."""

from kafkaproto.client.blocking import AdminClient
from kafkaproto.protocol.releases import KRAFT_VERSION
from kafkaproto.tools.kafka.feature_levels import upgrade_levels
from tests.support.commands.command_lines import run_line

MARKED_ID = 9990
FORK_OPTIONS = {"release": "4.0", "guards": "static", "metadata_version": "3.9", "register": [f"{MARKED_ID}=3.9"]}


def mark_stale_controller(bootstrap):
    assert run_line(f"kafka-cluster decommission-controller -C {bootstrap} --controller-id {MARKED_ID}").code == 0


def list_commands(report):
    """Return the commands of a plan's steps, other than its restarts."""
    return [step["command"] for step in report["plan"] if step["command"]]


def run_commands(report):
    for command in list_commands(report):
        result = run_line(command)
        assert result.code == 0, (command, result)


def check_upgrade_is_complete(bootstrap):
    """Check that each feature has its level of 4.4, and that the marked registration is deleted."""
    expected = {name: level for name, level in upgrade_levels("4.4").items() if level and name != KRAFT_VERSION}
    with AdminClient(bootstrap_controllers=bootstrap) as admin:
        assert expected.items() <= dict(admin.describe_features().finalized_features).items()
        assert MARKED_ID not in [node.id for node in admin.describe_cluster().nodes]
