"""Empty clusters of three brokers, real and mock, in which a resource without ACLs is open to everyone."""

from contextlib import ExitStack, contextmanager

from mockcontroller import running_cluster
from tests.support.real_kafka.nodes import RealBroker, RealCombined
from tests.support.releases import NEWEST, NEWEST_RELEASE

BROKER_IDS = (3000, 3001, 3002)

_PROPERTIES = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    # Kafka's defaults, 50 partitions per internal topic and a buffer of 128 MiB, are more than a test needs.
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "log.cleaner.dedupe.buffer.size": "2000000",
}


@contextmanager
def real_brokers(directory, version=NEWEST):
    """Run a combined node and two brokers of this Kafka version, and yield their client addresses."""
    combined_id, *other_ids = BROKER_IDS
    with ExitStack() as stack:
        combined = RealCombined(version, combined_id, folder=directory / str(combined_id), properties=_PROPERTIES)
        stack.enter_context(combined)
        addresses = [combined.bootstrap_server]
        for broker_id in other_ids:
            broker = RealBroker(combined, broker_id, folder=directory / str(broker_id), properties=_PROPERTIES)
            stack.enter_context(broker)
            addresses.append(broker.bootstrap)
        yield addresses


@contextmanager
def mock_brokers(release=NEWEST_RELEASE):
    """Run three mock nodes with broker listeners, and yield their client addresses."""
    nodes = ",".join(f"{broker_id}={release}" for broker_id in BROKER_IDS)
    with running_cluster(
        nodes=nodes, broker_listen="127.0.0.1:0", authorizer="standard", allow_everyone_if_no_acl_found=True
    ) as mock:
        yield mock.bootstrap_server.split(",")
