"""Draws random steps for a controller, from a generator and a weight for each API."""

import random
from collections.abc import Callable, Mapping
from dataclasses import replace

from kafkaproto import UnknownTag
from kafkaproto.messages.base import Message
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import release_facts
from tests.interop.differential import config_steps, quorum_steps, registration_steps, topic_steps, user_steps
from tests.support.differential.steps import Step, View, fixed_step
from tests.support.releases import NEWEST_RELEASE

RequestGenerator = Callable[[random.Random, int], Message | Callable[[View], Message]]
"""Draws a request at a version, or a function that completes the request from a view."""

GENERATORS: Mapping[int, RequestGenerator] = {
    ApiKey.CREATE_TOPICS: topic_steps.draw_create_topics,
    ApiKey.DELETE_TOPICS: topic_steps.draw_delete_topics,
    ApiKey.DESCRIBE_CONFIGS: config_steps.draw_describe_configs,
    ApiKey.ALTER_CONFIGS: config_steps.draw_alter_configs,
    ApiKey.SASL_AUTHENTICATE: user_steps.draw_sasl_authenticate,
    ApiKey.CREATE_DELEGATION_TOKEN: user_steps.draw_create_delegation_token,
    ApiKey.RENEW_DELEGATION_TOKEN: user_steps.draw_renew_delegation_token,
    ApiKey.EXPIRE_DELEGATION_TOKEN: user_steps.draw_expire_delegation_token,
    ApiKey.DESCRIBE_DELEGATION_TOKEN: user_steps.draw_describe_delegation_token,
    ApiKey.INCREMENTAL_ALTER_CONFIGS: config_steps.draw_incremental_alter_configs,
    ApiKey.ALTER_CLIENT_QUOTAS: user_steps.draw_alter_client_quotas,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: user_steps.draw_describe_user_scram_credentials,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: user_steps.draw_alter_user_scram_credentials,
    ApiKey.ENVELOPE: user_steps.draw_envelope,
    ApiKey.API_VERSIONS: quorum_steps.draw_api_versions,
    ApiKey.DESCRIBE_QUORUM: quorum_steps.draw_describe_quorum,
    ApiKey.UPDATE_FEATURES: quorum_steps.draw_update_features,
    ApiKey.DESCRIBE_CLUSTER: quorum_steps.draw_describe_cluster,
    ApiKey.BROKER_REGISTRATION: registration_steps.draw_broker_registration,
    ApiKey.BROKER_HEARTBEAT: registration_steps.draw_broker_heartbeat,
    ApiKey.UNREGISTER_BROKER: registration_steps.draw_unregister_broker,
    ApiKey.CONTROLLER_REGISTRATION: registration_steps.draw_controller_registration,
    ApiKey.ADD_RAFT_VOTER: quorum_steps.draw_add_raft_voter,
    ApiKey.REMOVE_RAFT_VOTER: quorum_steps.draw_remove_raft_voter,
    ApiKey.UNREGISTER_CONTROLLER: registration_steps.draw_unregister_controller,
}

WEIGHTS: Mapping[int, int] = {
    ApiKey.API_VERSIONS: 5,
    ApiKey.CREATE_TOPICS: 8,
    ApiKey.DELETE_TOPICS: 4,
    ApiKey.DESCRIBE_CONFIGS: 8,
    ApiKey.ALTER_CONFIGS: 6,
    ApiKey.INCREMENTAL_ALTER_CONFIGS: 12,
    ApiKey.DESCRIBE_QUORUM: 4,
    ApiKey.UPDATE_FEATURES: 12,
    ApiKey.DESCRIBE_CLUSTER: 6,
    ApiKey.BROKER_REGISTRATION: 8,
    ApiKey.BROKER_HEARTBEAT: 8,
    ApiKey.UNREGISTER_BROKER: 3,
    ApiKey.CONTROLLER_REGISTRATION: 6,
    ApiKey.ADD_RAFT_VOTER: 2,
    ApiKey.REMOVE_RAFT_VOTER: 2,
    ApiKey.UNREGISTER_CONTROLLER: 7,
    ApiKey.SASL_AUTHENTICATE: 1,
    ApiKey.CREATE_DELEGATION_TOKEN: 1,
    ApiKey.RENEW_DELEGATION_TOKEN: 1,
    ApiKey.EXPIRE_DELEGATION_TOKEN: 1,
    ApiKey.DESCRIBE_DELEGATION_TOKEN: 1,
    ApiKey.ALTER_CLIENT_QUOTAS: 6,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS: 1,
    ApiKey.ALTER_USER_SCRAM_CREDENTIALS: 6,
    ApiKey.ENVELOPE: 8,
}
"""The relative frequency of each API. In total, writes are more frequent than reads."""

_UNKNOWN_TAGS = range(40, 90)


def draw_step(
    rng: random.Random,
    api_key: int,
    generators: Mapping[int, RequestGenerator] = GENERATORS,
    release: str = NEWEST_RELEASE,
) -> Step:
    """Draw a request for an API, sometimes with an unsupported version or with unknown tagged fields."""
    # The codec has the definitions of 4.4, which lack the oldest versions of some APIs.
    min_version = release_facts(NEWEST_RELEASE).apis[api_key].min
    max_version = release_facts(release).apis[api_key].max
    version = rng.randint(min_version, max_version)
    request = generators[api_key](rng, version)
    step = Step(version, request) if callable(request) else fixed_step(version, request)
    if rng.random() < 0.03:
        unsupported_version = rng.choice([max_version + 1, -1, 99])
        return replace(step, sent_as=unsupported_version)
    if rng.random() < 0.03:
        return _with_unknown_tags(rng, step)
    return step


def _with_unknown_tags(rng: random.Random, step: Step) -> Step:
    tag_numbers = sorted(rng.sample(_UNKNOWN_TAGS, k=2))
    tags = [UnknownTag(number, data=bytes(rng.randrange(4))) for number in tag_numbers]

    def build_request(view: View) -> Message:
        message = step.message(view)
        if step.version in message.schema().flexible_versions:
            message.unknown_tagged_fields = tags
        return message

    return replace(step, message=build_request)
