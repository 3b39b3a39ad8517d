"""A real node and a mock that are compared at their broker listeners. Each is both a broker and a controller."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from kafkaproto.messages import MetadataRequest
from kafkaproto.protocol.addresses import Address
from mockcontroller import running
from tests.interop.differential.broker_exceptions import AVOIDED
from tests.interop.differential.broker_side import BrokerSide
from tests.interop.differential.broker_steps import READS
from tests.interop.differential.controller_exceptions import NAMED_FEATURE
from tests.interop.differential.pair import Pair, Scenario, Tally
from tests.support.differential.responses import Response
from tests.support.differential.side import Side
from tests.support.differential.steps import NODE_ID, Step
from tests.support.real_kafka.nodes import CLUSTER_ID, RealCombined, wait_until
from tests.support.releases import NEWEST_RELEASE


class BrokerPair(Pair):
    """A pair that is compared at its broker listeners."""

    read_apis = frozenset(READS)
    avoided = AVOIDED
    allowed_differences = (NAMED_FEATURE,)

    real: BrokerSide
    mock: BrokerSide

    def connect(self) -> tuple[Side, Side]:
        assert isinstance(self.real_node, RealCombined)
        mock_port = Address.parse(self.mock_node.bootstrap_server).port
        return (
            BrokerSide("real", self.real_node.host, self.real_node.broker_port, self.real_node.port),
            BrokerSide("mock", self.mock_node.host, mock_port, self.mock_node.port),
        )

    def wait_for_the_broker(self) -> None:
        """Return once the real broker has read what is committed."""
        high_watermark = self.real.read_high_watermark()
        wait_until(lambda: self.real.read_applied_offset() + 1 >= high_watermark, "the broker has read the change")

    def compare(self, step: Step) -> Response | None:
        """Compare a step, and wait until the real broker shows its effects."""
        response = super().compare(step)
        if not self.is_read(step):
            self.wait_for_the_broker()
        message = step.message(self.real.view)
        if isinstance(message, MetadataRequest) and message.allow_auto_topic_creation:
            wait_until(lambda: self.real.list_topics() == self.mock.list_topics(), "both have created the same topics")
        return response


@contextmanager
def running_broker_pair(metadata_version: str, directory: Path, tally: Tally) -> Iterator[BrokerPair]:
    """Start a real 4.4.0 node and a mock. Both have an authorizer, for the ACL APIs, and the client is a super user."""
    scenario = Scenario(metadata_version)
    authorizer = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with (
        RealCombined(
            scenario.release, NODE_ID, metadata_version=metadata_version, folder=directory, properties=authorizer
        ) as real_node,
        running(
            authorizer="standard",
            super_users="User:ANONYMOUS",
            release=NEWEST_RELEASE,
            behaviour="vanilla",
            node_id=NODE_ID,
            cluster_id=CLUSTER_ID,
            metadata_version=metadata_version,
            broker_listen="127.0.0.1:0",
        ) as mock_node,
    ):
        pair = BrokerPair(scenario, real_node, mock_node, tally)
        try:
            yield pair
        finally:
            for side in pair.sides:
                side.close()
