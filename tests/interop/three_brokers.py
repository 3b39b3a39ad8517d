"""Empty clusters of three brokers, real and mock, in which a resource without ACLs is open to everyone."""

from contextlib import ExitStack, contextmanager

from mockcontroller import running_cluster

from .real_kafka import RealBroker, RealCombined

BROKER_IDS = (3000, 3001, 3002)

_PROPERTIES = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "log.cleaner.dedupe.buffer.size": "2000000",
}


@contextmanager
def real_brokers(directory, version="4.4.0"):
    """Yields the address of each broker."""
    first, *others = BROKER_IDS
    with ExitStack() as stack:
        node = stack.enter_context(RealCombined(version, first, folder=directory / str(first), properties=_PROPERTIES))
        brokers = [RealBroker(node, other, folder=directory / str(other), properties=_PROPERTIES) for other in others]
        yield [node.bootstrap_server, *(stack.enter_context(broker).bootstrap for broker in brokers)]


@contextmanager
def mock_brokers(release="4.4"):
    """Yields the address of each broker."""
    nodes = ",".join(f"{broker_id}={release}" for broker_id in BROKER_IDS)
    with running_cluster(
        nodes=nodes, broker_listen="127.0.0.1:0", authorizer="standard", allow_everyone_if_no_acl_found=True
    ) as mock:
        yield mock.bootstrap_server.split(",")
