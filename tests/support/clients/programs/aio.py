"""The driver for aiokafka. ``operations.py`` describes its interface."""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Awaitable, Callable
from typing import Any

from aiokafka.admin import AIOKafkaAdminClient, NewTopic
from aiokafka.admin.config_resource import ConfigResource, ConfigResourceType
from operations import BOOTSTRAP, CA_FILE, CONFIG, PASSWORD, TOPIC, USER, run

settings: dict[str, Any] = {"bootstrap_servers": BOOTSTRAP.split(",")}
if CA_FILE:
    context = ssl.create_default_context(cafile=CA_FILE)
    settings |= {"security_protocol": "SASL_SSL" if USER else "SSL", "ssl_context": context}
if USER:
    settings |= {"sasl_mechanism": "SCRAM-SHA-512", "sasl_plain_username": USER, "sasl_plain_password": PASSWORD}


def with_admin(operation: Callable[[AIOKafkaAdminClient], Awaitable[object]]) -> Callable[[], None]:
    async def call() -> None:
        admin = AIOKafkaAdminClient(**settings)
        await admin.start()
        try:
            raise_for_errors(await operation(admin))
        finally:
            await admin.close()

    return lambda: asyncio.run(call())


def raise_for_errors(result: Any) -> None:
    """Raise for error codes, which aiokafka only returns in its responses."""
    responses = result if isinstance(result, list) else [result]
    for response in responses:
        if not hasattr(response, "to_object"):
            continue
        fields = response.to_object()
        items = fields.get("topic_errors") or fields.get("resources") or []
        codes = [item["error_code"] for item in items]
        if any(codes):
            raise RuntimeError(f"error codes {codes}")


def build_resources(configs: dict[str, str] | None = None) -> list[ConfigResource]:
    return [ConfigResource(ConfigResourceType.TOPIC, TOPIC, configs)]


run(
    topics=with_admin(lambda admin: admin.list_topics()),
    create=with_admin(lambda admin: admin.create_topics([NewTopic(TOPIC, num_partitions=1, replication_factor=1)])),
    cluster=with_admin(lambda admin: admin.describe_cluster()),
    configs=with_admin(lambda admin: admin.describe_configs(build_resources())),
    alter=with_admin(lambda admin: admin.alter_configs(build_resources(dict([CONFIG])))),
)
