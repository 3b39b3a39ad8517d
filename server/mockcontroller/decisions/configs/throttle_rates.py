"""The replication throttle rates. They can only be set dynamically, so Kafka's static definitions lack them."""

from __future__ import annotations

from kafkaproto.config.definitions import ConfigDef
from kafkaproto.config.validators import at_least
from kafkaproto.config.values import ConfigType

THROTTLE_RATES = ConfigDef(listener_overrides=True)
for _name in (
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
):
    THROTTLE_RATES.define(_name, ConfigType.LONG, validator=at_least(0))
