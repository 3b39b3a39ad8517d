"""Runs ``kafkaproto check-fork`` against real Kafka.

The command has 12 checks of a server's UnregisterController (API key 94). The first is that the API is advertised,
which all others depend on. One check needs an authorizer.
"""

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.commands.command_lines import run_line
from tests.support.commands.in_process import run


def check_fork(controller):
    address = controller.bootstrap
    cluster_id = controller.cluster_id
    return run(main, "check-fork", f"--bootstrap-controller={address}", f"--disposable-cluster-id={cluster_id}")


@pytest.fixture
def active_4_4_controller(make_real_cluster):
    """The leader of two voters, since some checks need a follower."""
    cluster = make_real_cluster(3000, 3001)
    # The upgrade checks need a feature that can still be raised.
    connection = f"--bootstrap-controller {cluster.bootstrap}"
    assert run_line(f"kafka-features {connection} disable --feature share.version").code == 0
    return cluster.active


def test_stock_kafka_4_4_passes_every_check_that_needs_no_authorizer(active_4_4_controller):
    code, stdout, stderr = check_fork(active_4_4_controller)
    assert code == 0
    assert stderr == ""
    assert "upgrade is unblocked: share.version=1 is finalized" in stdout
    # Kafka 4.4 lets a voter be unregistered.
    assert "was accepted, as in Kafka 4.4" in stdout
    assert stdout.endswith("11 passed, 0 failed, 1 not checked\n")


def test_a_release_without_unregister_controller_fails_the_first_check(make_real_controller):
    code, stdout, _ = check_fork(make_real_controller("4.2.1"))
    assert code == 1
    assert stdout.endswith("0 passed, 1 failed, 11 not checked\n")
