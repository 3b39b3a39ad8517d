"""The check of configs before a node is formatted (C6).

Each broker config is checked against its rules at the metadata.version with which the cluster is to begin. It doesn't
matter whether the value is in ``server.properties`` or is the default, or whether it is sensitive. Only values that may
be shown are printed (C8).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.errors import KafkaProtoError
from kafkaproto.tools.kafka.node_properties import NodeProperties
from kafkaproto.tools.runner import ToolError

if TYPE_CHECKING:
    from kafkaproto.config.definitions import ConfigDef, Violation

_OLD_NODE_ID, _NODE_ID = "broker.id", "node.id"


def definitions(constraints: str | None) -> ConfigDef:
    """Kafka's broker configs, with the rules by metadata.version from the file ``constraints``.

    Raises ``ToolError``.
    """
    from kafkaproto.config.builtin import broker_configs

    configs = broker_configs()
    if constraints is None:
        return configs
    from kafkaproto.config.constraints import load_constraints

    try:
        return load_constraints(constraints).broker(configs)
    except OSError as error:
        raise ToolError(f"{constraints}: {error.strerror or error}") from None
    except (KafkaProtoError, ValueError) as error:
        raise ToolError(f"{constraints}: {error}") from None


def violations(properties: NodeProperties, configs: ConfigDef, metadata_version: int) -> list[Violation]:
    """What the file and the defaults break, ordered by the names of the configs.

    Rules by metadata.version are for brokers. A node that is only a controller has only the rules that hold at every
    level.
    """
    texts = {name: key.default_text for name, key in configs.keys.items()}
    texts.update(properties.texts)
    # In Kafka, each of the two is the default of the other.
    for alias, other in ((_NODE_ID, _OLD_NODE_ID), (_OLD_NODE_ID, _NODE_ID)):
        if alias not in properties.texts and other in properties.texts:
            texts[alias] = properties.texts[other]
    level = metadata_version if properties.is_broker else None
    return [found for name in sorted(texts) for found in configs.violations(name, texts[name], level)]
