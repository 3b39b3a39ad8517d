"""The driver for kafka-python. ``operations.py`` describes its interface."""

from __future__ import annotations

from functools import cache
from typing import Any

from kafka import KafkaAdminClient
from kafka.admin import ConfigResource, ConfigResourceType
from operations import BOOTSTRAP, CA_FILE, CONFIG, PASSWORD, TOPIC, USER, run

settings: dict[str, Any] = {"bootstrap_servers": BOOTSTRAP.split(",")}
if CA_FILE:
    settings |= {"security_protocol": "SASL_SSL" if USER else "SSL", "ssl_cafile": CA_FILE}
if USER:
    settings |= {"sasl_mechanism": "SCRAM-SHA-512", "sasl_plain_username": USER, "sasl_plain_password": PASSWORD}


@cache
def get_admin() -> KafkaAdminClient:
    return KafkaAdminClient(**settings)


def build_resources(configs: dict[str, str] | None = None) -> list[ConfigResource]:
    return [ConfigResource(ConfigResourceType.TOPIC, TOPIC, configs)]


run(
    topics=lambda: get_admin().list_topics(),
    create=lambda: get_admin().create_topics({TOPIC: {"num_partitions": 1, "replication_factor": 1}}),
    cluster=lambda: get_admin().describe_cluster(),
    configs=lambda: get_admin().describe_configs(build_resources()),
    alter=lambda: get_admin().alter_configs(build_resources(dict([CONFIG]))),
    features=lambda: get_admin().describe_features(),
    quorum=lambda: get_admin().describe_metadata_quorum(),
)
