"""Runs ``kafkaproto check-fork`` against real Kafka.

The command has 12 checks of a server's UnregisterController (API key 94). The first is that the API is advertised,
which all others depend on. One check needs an authorizer.
"""

from contextlib import ExitStack

import pytest

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.support.commands.in_process import run
from tests.support.real_kafka.nodes import RealController, Voter, random_uuid, reserve_port
from tests.support.real_kafka.real_quorum import start_voters
from tests.support.releases import NEWEST


def check_fork(controller):
    address = controller.bootstrap
    cluster_id = controller.cluster_id
    return run(main, "check-fork", f"--bootstrap-controller={address}", f"--disposable-cluster-id={cluster_id}")


@pytest.fixture
def active_4_4_controller(kafka_tools, tmp_path):
    """The leader of two voters, since some checks need a follower."""
    version = kafka_tools(NEWEST).version
    # The upgrade checks need a feature that can still be raised.
    features = {"share.version": 0}
    voters = [Voter(node_id, reserve_port(), random_uuid()) for node_id in (3000, 3001)]
    controllers = [
        RealController(version, voter.node_id, voters=voters, features=features, folder=tmp_path / str(voter.node_id))
        for voter in voters
    ]
    with ExitStack() as stack:
        yield start_voters(controllers, stack)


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
