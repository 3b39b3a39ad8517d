"""The part of the admin client that ``kafka-configs`` needs. The tool starts sooner without the other calls."""

from __future__ import annotations

from kafkaproto.client.configs import ConfigsAdmin
from kafkaproto.client.quotas import QuotasAdmin
from kafkaproto.client.scram_credentials import ScramAdmin


class ConfigEntitiesAdmin(ConfigsAdmin, QuotasAdmin, ScramAdmin):
    """An admin client with the calls about configs, quotas and SCRAM credentials."""
