"""Compares the planner's notice about ``cordoned.log.dirs`` with what finalizing does to a real broker."""

from kafkaproto.client.blocking import AdminClient
from kafkaproto.messages import CreateTopicsRequest, CreateTopicsResponse
from kafkaproto.messages.create_topics_request import CreatableTopic
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.commands.command_lines import run_line
from tests.support.real_kafka.nodes import RealBroker, RealController, wait_until
from tests.support.releases import NEWEST
from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, run_json


def validate_topic(controller):
    """Return the error code with which the controller would respond to the creation of a topic."""
    topic = CreatableTopic(name="orders", num_partitions=1, replication_factor=1)
    with AdminClient(bootstrap_controllers=controller.bootstrap) as admin:
        (result,) = admin.request(CreateTopicsRequest(topics=[topic], validate_only=True), CreateTopicsResponse).topics
    return result.error_code


def test_plan_blocks_the_finalization_after_which_no_topic_can_be_created(newest_kafka):
    with (
        RealController(NEWEST, metadata_version="4.2") as controller,
        RealBroker(controller, properties={"cordoned.log.dirs": "*"}),
    ):
        source = f"--bootstrap-controller {controller.bootstrap}"
        assert validate_topic(controller) == ErrorCode.NONE

        code, report = run_json(f"plan {source} --release-version 4.4")

        (blocker,) = report["blockers"]
        assert (code, "Finalizing activates cordoned.log.dirs" in blocker) == (BLOCKED, True)
        assert run_line(f"kafka-features {source} upgrade --release-version 4.3").code == 0
        wait_until(lambda: validate_topic(controller) == ErrorCode.INVALID_REPLICATION_FACTOR, "the cordon applies")
