"""The trigger of each report. The caller counts the invoices afterwards."""

from __future__ import annotations

import subprocess

from tests.everyfault.long_forms.databases import start_mariadb
from tests.everyfault.long_forms.public_bugs.plain_kafka.cluster import FIRST_NODE_ID, freeze
from tests.everyfault.long_forms.public_bugs.plain_kafka.deployment import Deployment
from tests.everyfault.long_forms.public_bugs.plain_kafka.invoice_api import serve_invoices
from tests.everyfault.long_forms.public_bugs.plain_kafka.orders import encode_avro
from tests.everyfault.long_forms.public_bugs.schema_registry import serve_schema

DATABASE_ADDRESS = "127.0.0.1:15432"
"""The address in the command of a service with a database."""
CREATE_INVOICES = "DROP TABLE IF EXISTS invoices; CREATE TABLE invoices (order_id VARCHAR(20))"
SELECT_INVOICES = "SELECT order_id FROM invoices"
_AUTO_COMMIT_SECONDS = 5
_SETTLING_SECONDS = 15
"""Enough for a rebalance, a run of the log cleaner, the fencing of a broker, or a service's reaction to an error."""


def _create_topics(deployment: Deployment, partition_count: int = 1) -> None:
    deployment.cluster.create_topic("orders", partition_count)
    deployment.cluster.create_topic("invoices")


def _start_working_service(deployment: Deployment) -> None:
    deployment.write_orders(1)
    deployment.start_instance()
    deployment.require_invoices()


def reject_invoices(deployment: Deployment) -> None:
    """Let the broker reject each invoice for a while, so that the service exits in the middle of an order."""
    _create_topics(deployment)
    _start_working_service(deployment)
    deployment.cluster.set_topic_config("invoices", "max.message.bytes", 1)
    deployment.wait(1)
    deployment.write_orders(1)
    deployment.wait(_SETTLING_SECONDS)
    deployment.cluster.set_topic_config("invoices", "max.message.bytes", 1_000_000)
    deployment.write_orders(1)


def reject_invoices_of_avro_orders(deployment: Deployment) -> None:
    """Do the same as `reject_invoices`, for a service that needs a schema registry."""
    deployment.resources.enter_context(serve_schema())
    deployment.encode_order = encode_avro
    reject_invoices(deployment)


def kill_in_backlog(deployment: Deployment) -> None:
    """Kill the service after an auto-commit, while it works on a backlog."""
    _create_topics(deployment)
    _start_working_service(deployment)
    deployment.write_orders(20_000)
    deployment.wait(_AUTO_COMMIT_SECONDS + 2)
    deployment.kill_instances()


def reject_last_invoice_of_poll(deployment: Deployment) -> None:
    """Let the broker reject the invoice of a large order for a while. One poll has that order and a small one."""
    _create_topics(deployment)
    deployment.cluster.set_topic_config("invoices", "max.message.bytes", 1000)
    deployment.write_orders(1)
    deployment.write_orders(1, padding=2000)
    deployment.start_instance()
    deployment.wait(_SETTLING_SECONDS)
    deployment.cluster.set_topic_config("invoices", "max.message.bytes", 1_000_000)
    deployment.write_orders(1)


def write_backlog(deployment: Deployment) -> None:
    """Write more orders than the service may have unsettled."""
    _create_topics(deployment)
    _start_working_service(deployment)
    deployment.write_orders(1499)


def kill_in_slow_call(deployment: Deployment) -> None:
    """Kill the service while its first call to the API is pending, and the later calls have ended."""
    bodies = deployment.resources.enter_context(serve_invoices())
    deployment.read_output = lambda: " ".join(bodies)
    _create_topics(deployment)
    deployment.write_orders(5)
    deployment.start_instance()
    deployment.wait(_SETTLING_SECONDS)
    deployment.kill_instances()


def hide_table(deployment: Deployment) -> None:
    """Rename the table of the invoices for a while, so that the database rejects each insert."""
    database = deployment.resources.enter_context(start_mariadb())

    def run_sql(statement: str) -> str:
        return subprocess.check_output(database.build_command(statement), text=True)

    run_sql(CREATE_INVOICES)
    deployment.command = [part.replace(DATABASE_ADDRESS, f"127.0.0.1:{database.port}") for part in deployment.command]
    deployment.read_output = lambda: run_sql(SELECT_INVOICES)
    _create_topics(deployment)
    _start_working_service(deployment)
    run_sql("RENAME TABLE invoices TO hidden")
    deployment.write_orders(1)
    deployment.wait(_SETTLING_SECONDS)
    run_sql("RENAME TABLE hidden TO invoices")
    deployment.write_orders(1)


def compact_end_of_batch(deployment: Deployment) -> None:
    """Start the service after compaction has removed the last record of a batch."""
    configs = {"cleanup.policy": "compact", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0"}
    deployment.cluster.create_topic("orders", configs=configs)
    deployment.cluster.create_topic("invoices")
    *_, replaced_id = deployment.write_orders(3, padding=300_000, keys=["a", "b", "c"])
    deployment.expected_ids.remove(replaced_id)
    # No two batches fit into one Fetch. Each begins a segment, since the cleaner leaves the last segment alone.
    for key in "cde":
        deployment.wait(2)
        deployment.write_orders(1, padding=600_000, keys=[key])
    deployment.wait(_SETTLING_SECONDS)
    deployment.start_instance()


def restart_node_with_backlog(deployment: Deployment) -> None:
    """Start the service after a restart of the node, with older orders that one Fetch does not cover."""
    _create_topics(deployment)
    # Each Fetch but the last is a race that can stall the consumer.
    deployment.write_orders(500, padding=50_000)
    deployment.cluster.restart_first_node()
    deployment.start_instance()


def add_instance(deployment: Deployment) -> None:
    """Start a second instance, and then write to the partition of each instance."""
    _create_topics(deployment, partition_count=2)
    _start_working_service(deployment)
    deployment.start_instance()
    deployment.wait(_SETTLING_SECONDS)
    for partition in range(2):
        deployment.write_orders(5, partition=partition)


def exceed_poll_interval(deployment: Deployment) -> None:
    """Delay a write for longer than the service's ``max.poll.interval.ms``, while further orders wait."""
    broker = deployment.cluster.add_broker()
    deployment.cluster.create_topic("orders")
    deployment.cluster.create_topic("invoices", replicas=[broker.node_id])
    _start_working_service(deployment)
    # The client enlarges its cache while it handles these orders.
    deployment.write_orders(499)
    deployment.require_invoices()
    with freeze(broker):
        deployment.write_orders(200)
        deployment.wait(_SETTLING_SECONDS)
    deployment.wait(_SETTLING_SECONDS)
    deployment.write_orders(20)
    deployment.wait(_SETTLING_SECONDS)
    deployment.kill_instances()


def write_bursts(deployment: Deployment) -> None:
    """Write 2,000 orders in bursts of 100."""
    partition_count = 3
    _create_topics(deployment, partition_count)
    _start_working_service(deployment)
    for number in range(20):
        deployment.write_orders(100, partition=number % partition_count)
        deployment.wait(0.2)


def change_leader_twice(deployment: Deployment) -> None:
    """Elect a frozen broker, so that the controller fences the broker while the consumer validates its offset."""
    cluster = deployment.cluster
    broker = cluster.add_broker()
    cluster.create_topic("orders", replicas=[broker.node_id, FIRST_NODE_ID])
    cluster.create_topic("invoices")
    cluster.wait_for_leader("orders", broker.node_id)
    # After its restart, the broker is the preferred replica and a follower.
    broker.stop()
    broker.restart()
    cluster.wait_for_leader("orders", FIRST_NODE_ID)
    _start_working_service(deployment)
    cluster.send_requests_to_first_node()
    with freeze(broker):
        cluster.elect_preferred_leader("orders")
        deployment.wait(_SETTLING_SECONDS)
    cluster.wait_for_leader("orders", FIRST_NODE_ID)
    deployment.write_orders(9)


def rebalance_under_traffic(deployment: Deployment) -> None:
    """Start and stop a second instance six times, while orders arrive at each partition."""
    partition_count = 4
    _create_topics(deployment, partition_count)
    _start_working_service(deployment)
    for change_group in [deployment.start_instance, deployment.stop_last_instance] * 6:
        change_group()
        for _ in range(40):
            for partition in range(partition_count):
                deployment.write_orders(1, partition=partition)
            deployment.wait(0.2)
    deployment.wait(_SETTLING_SECONDS)
    deployment.kill_instances()


def restart_node(deployment: Deployment) -> None:
    """Restart the node while the service waits for orders."""
    partition_count = 4
    _create_topics(deployment, partition_count)
    _start_working_service(deployment)
    deployment.wait(_AUTO_COMMIT_SECONDS)
    deployment.cluster.restart_first_node()
    for partition in range(partition_count):
        deployment.write_orders(5, partition=partition)


def freeze_one_invoice_leader(deployment: Deployment) -> None:
    """Freeze one of the two brokers that lead the invoices, until the other broker has taken over."""
    cluster = deployment.cluster
    broker = cluster.add_broker()
    cluster.create_topic("orders")
    cluster.create_assigned_topic("invoices", [[broker.node_id, FIRST_NODE_ID], [FIRST_NODE_ID, broker.node_id]])
    cluster.wait_for_leader("invoices", broker.node_id)
    _start_working_service(deployment)
    # The producer connects to both brokers while it handles these orders.
    deployment.write_orders(19, keys=map(str, range(19)))
    deployment.require_invoices()
    with freeze(broker):
        deployment.write_orders(20, keys=map(str, range(20)))
        deployment.wait(_SETTLING_SECONDS)
    deployment.wait(_SETTLING_SECONDS)
    deployment.write_orders(20, keys=map(str, range(20)))


def compact_whole_batch(deployment: Deployment) -> None:
    """Start the service after compaction has removed each record of the last batch of a segment."""
    configs = {"cleanup.policy": "compact", "segment.bytes": str(2**20), "min.cleanable.dirty.ratio": "0"}
    deployment.cluster.create_topic("orders", configs=configs)
    deployment.cluster.create_topic("invoices")
    deployment.write_orders(1, keys="a")
    deployment.expected_ids.difference_update(deployment.write_orders(3, padding=200_000, keys="bcd"))
    # The cleaner keeps the header of a producer's last batch, even if no record of that batch remains.
    deployment.restart_producer()
    # No two of the large batches fit into one segment.
    deployment.write_orders(3, padding=200_000, keys="bcd")
    deployment.write_orders(1, padding=600_000, keys="e")
    deployment.wait(_SETTLING_SECONDS)
    deployment.start_instance()


def restart_only_replica_under_traffic(deployment: Deployment) -> None:
    """Restart the broker with the only replica of one partition, while large orders arrive at another partition."""
    cluster = deployment.cluster
    broker = cluster.add_broker()
    cluster.create_assigned_topic("orders", [[broker.node_id], [FIRST_NODE_ID]])
    cluster.create_topic("invoices")
    cluster.wait_for_leader("orders", broker.node_id)
    deployment.write_orders(1, partition=1)
    _start_working_service(deployment)
    broker.stop()
    # Each Fetch is full, as in a backlog. A response with room for a newer order would end the stall.
    for _ in range(40):
        deployment.write_orders(1, padding=600_000, partition=1)
        deployment.wait(0.1)
    broker.restart()
