"""Replaces the secrets in the copy of a cluster, whose clients can fetch the whole metadata log.

Each name stays, so that a plan from the copy knows which configs, users and tokens exist.
"""

from __future__ import annotations

import copy
import logging
from functools import cache
from typing import TYPE_CHECKING, cast

from kafkaproto.common.constants import ConfigResourceType
from kafkaproto.config.builtin import definitions
from kafkaproto.kraft.metadata.keyed_records import DelegationTokens
from kafkaproto.protocol.releases import REGISTERING_RELEASES
from kafkaproto.schema.config_facts import PARTS
from kafkaproto.schema.secrets import HIDDEN, HIDDEN_KEY, has_url_password, is_open
from mockcontroller.decisions.configs.throttle_rates import THROTTLE_RATES

if TYPE_CHECKING:
    from kafkaproto.kraft.metadata.image import Image
    from kafkaproto.messages import DelegationTokenRecord, UserScramCredentialRecord

logger = logging.getLogger("mockcontroller.storage")


def replace_secrets(image: Image, *, keeps_scram_keys: bool) -> None:
    """Replace the values of secret configs, the ids of delegation tokens, and the SCRAM keys unless they are kept."""
    is_public = cache(_is_public)

    def keeps(resource_type: int, name: str, value: str | None) -> bool:
        return is_public(resource_type, name) and not has_url_password(value)

    image.configs.edit_values(lambda resource_type, name, value: value if keeps(resource_type, name, value) else HIDDEN)
    # A broker registers a secret config without a value.
    image.brokers.edit_static_configs(
        lambda name, value: value if keeps(ConfigResourceType.BROKER, name, value) else None
    )
    _replace_tokens(image)
    if not keeps_scram_keys:
        _replace_scram_keys(image)


def has_scram_keys(image: Image) -> bool:
    """Return whether some SCRAM credential has keys that have not been replaced."""
    credentials = cast("list[UserScramCredentialRecord]", list(image.credentials.values()))
    return any(credential.stored_key != HIDDEN_KEY for credential in credentials)


def _is_public(resource_type: int, name: str) -> bool:
    """Return whether some release of Kafka defines the config, and not as a sensitive one."""
    if is_open(name, resource_type):
        return True
    if resource_type == ConfigResourceType.BROKER and THROTTLE_RATES.is_open(name):
        return True
    part = PARTS.get(resource_type)
    return part is not None and any(definitions(part, release).is_open(name) for release in REGISTERING_RELEASES)


def _replace_tokens(image: Image) -> None:
    # The log has no HMAC. A token's id is its user name, from which the cluster's secret key derives its password.
    originals = cast("list[DelegationTokenRecord]", list(image.tokens.values()))
    image.tokens = DelegationTokens()
    for number, token in enumerate(map(copy.copy, originals), start=1):
        token.token_id = f"{HIDDEN}{number}"
        image.tokens.keep(token)


def _replace_scram_keys(image: Image) -> None:
    originals = cast("list[UserScramCredentialRecord]", list(image.credentials.values()))
    if originals:
        logger.warning(
            "the copy's SCRAM users cannot authenticate: their keys are replaced, "
            "since not every listener requires SASL or a client certificate"
        )
    for credential in map(copy.copy, originals):
        credential.salt = credential.stored_key = credential.server_key = HIDDEN_KEY
        image.credentials.keep(credential)
