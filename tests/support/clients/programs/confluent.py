"""The driver for confluent-kafka, which wraps librdkafka. ``operations.py`` describes its interface."""

from __future__ import annotations

from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from confluent_kafka.cimpl import NewTopic
from operations import BOOTSTRAP, CA_FILE, CONFIG, PASSWORD, TOPIC, USER, run

settings: dict[str, str | int | float | bool] = {"bootstrap.servers": BOOTSTRAP}
if CA_FILE:
    settings |= {"security.protocol": "SASL_SSL" if USER else "SSL", "ssl.ca.location": CA_FILE}
if USER:
    settings |= {"sasl.mechanism": "SCRAM-SHA-512", "sasl.username": USER, "sasl.password": PASSWORD}
admin = AdminClient(settings)


def alter_config() -> None:
    change = ConfigEntry(*CONFIG, incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource(ConfigResource.Type.TOPIC, TOPIC, incremental_configs=[change])
    admin.incremental_alter_configs([resource])[resource].result()


def create_topic() -> None:
    admin.create_topics([NewTopic(TOPIC, num_partitions=1, replication_factor=1)])[TOPIC].result()


def describe_configs() -> None:
    resource = ConfigResource(ConfigResource.Type.TOPIC, TOPIC)
    assert admin.describe_configs([resource])[resource].result()


run(
    topics=lambda: admin.list_topics(timeout=30),
    create=create_topic,
    cluster=lambda: admin.describe_cluster().result(),
    configs=describe_configs,
    alter=alter_config,
)
