"""``kafkaproto check-fork`` passes real Kafka 4.4, and fails a release without API key 94."""

from contextlib import ExitStack

from kafkaproto.tools.inspect.kafkaproto_command import main
from tests.unit.tools.in_process import run

from .real_kafka import RealController, Voter, free_port, random_uuid, start_voters


def check_fork(controller):
    address = controller.bootstrap
    cluster_id = controller.cluster_id
    return run(main, "check-fork", f"--bootstrap-controller={address}", f"--disposable-cluster-id={cluster_id}")


def test_stock_kafka_4_4_passes_every_check_that_needs_no_authorizer(kafka_tools, tmp_path):
    kafka_tools("4.4.0")
    voters = [Voter(node_id, free_port(), random_uuid()) for node_id in (3000, 3001)]
    controllers = [
        RealController(
            "4.4.0", voter.node_id, voters=voters, features={"share.version": 0}, folder=tmp_path / str(voter.node_id)
        )
        for voter in voters
    ]
    with ExitStack() as stack:
        code, stdout, stderr = check_fork(start_voters(controllers, stack))
    assert code == 0
    assert stderr == ""
    assert "upgrade is unblocked: share.version=1 is finalized" in stdout
    assert "was accepted, as in Kafka 4.4" in stdout
    assert stdout.endswith("11 passed, 0 failed, 1 not checked\n")


def test_a_release_without_key_94_fails_the_first_check(kafka_tools, tmp_path):
    kafka_tools("4.2.1")
    with RealController("4.2.1", folder=tmp_path) as controller:
        code, stdout, _ = check_fork(controller)
    assert code == 1
    assert stdout.endswith("0 passed, 1 failed, 11 not checked\n")
