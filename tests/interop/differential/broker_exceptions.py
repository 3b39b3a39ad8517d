"""The requests that are excluded from the comparison at broker listeners, with their reasons.

Random runs skip them.
``make soak AREA=interop`` sends each example that has an effect on its own, and checks that effect.
"""

from __future__ import annotations

from collections.abc import Sequence

from kafkaproto.messages import (
    AlterConfigsRequest,
    AlterUserScramCredentialsRequest,
    DescribeClusterRequest,
    DescribeUserScramCredentialsRequest,
    IncrementalAlterConfigsRequest,
    ListConfigResourcesRequest,
    UnregisterBrokerRequest,
    alter_configs_request,
    incremental_alter_configs_request,
)
from kafkaproto.messages.alter_user_scram_credentials_request import ScramCredentialDeletion, ScramCredentialUpsertion
from kafkaproto.messages.base import Message
from tests.interop.differential.config_steps import GROUP, TOPIC
from tests.interop.differential.controller_exceptions import MALFORMED_NODE
from tests.interop.differential.exceptions import AvoidedRequest, Effect
from tests.interop.differential.user_steps import SCRAM_SHA_512
from tests.support.differential.steps import NODE_ID, View, fixed_step


def _names_a_resource_twice(message: Message, _view: View) -> bool:
    if not isinstance(message, AlterConfigsRequest):
        return False
    resources = [(resource.resource_type, resource.resource_name) for resource in message.resources]
    return len(set(resources)) < len(resources)


def _has_spaces_for_a_group(message: Message, _view: View) -> bool:
    if not isinstance(message, AlterConfigsRequest | IncrementalAlterConfigsRequest):
        return False
    values = [
        config.value or ""
        for resource in message.resources
        if resource.resource_type == GROUP
        for config in resource.configs
    ]
    return any(value != value.strip() for value in values)


def _replaces_a_credential(message: Message, _view: View) -> bool:
    return (
        isinstance(message, AlterUserScramCredentialsRequest) and bool(message.deletions) and bool(message.upsertions)
    )


def _unregisters_the_broker(message: Message, _view: View) -> bool:
    return isinstance(message, UnregisterBrokerRequest) and message.broker_id == NODE_ID


def _build_credential(name: str) -> ScramCredentialUpsertion:
    return ScramCredentialUpsertion(
        name=name, mechanism=SCRAM_SHA_512, iterations=4096, salt=b"salt", salted_password=bytes(64)
    )


AVOIDED: Sequence[AvoidedRequest] = (
    MALFORMED_NODE,
    AvoidedRequest(
        name="a resource twice in AlterConfigs",
        reason="a real broker fails while building the response, and sends none",
        effect=Effect.HANGS,
        matches=_names_a_resource_twice,
        example=fixed_step(
            version=2,
            message=AlterConfigsRequest(
                resources=[alter_configs_request.AlterConfigsResource(resource_type=TOPIC, resource_name="t")] * 2
            ),
        ),
    ),
    AvoidedRequest(
        name="spaces around a group's value",
        reason="a real controller accepts such a number, but brokers fail to parse it and lose the group's configs",
        effect=Effect.DIFFERS_LATER,
        matches=_has_spaces_for_a_group,
        example=fixed_step(
            version=1,
            message=IncrementalAlterConfigsRequest(
                resources=[
                    incremental_alter_configs_request.AlterConfigsResource(
                        resource_type=GROUP,
                        resource_name="g",
                        configs=[
                            incremental_alter_configs_request.AlterableConfig(
                                name="consumer.heartbeat.interval.ms", value=" 6000 "
                            )
                        ],
                    )
                ]
            ),
        ),
        then=(fixed_step(version=1, message=ListConfigResourcesRequest(resource_types=[GROUP])),),
    ),
    AvoidedRequest(
        name="deleting and creating credentials in one request",
        reason="if that was the last one of its mechanism, a real broker may lose the new one",
        effect=Effect.DIFFERS_LATER,
        matches=_replaces_a_credential,
        example=fixed_step(
            version=0,
            message=AlterUserScramCredentialsRequest(
                deletions=[ScramCredentialDeletion(name="bob", mechanism=SCRAM_SHA_512)],
                upsertions=[_build_credential("alice")],
            ),
        ),
        before=(
            fixed_step(
                version=0, message=AlterUserScramCredentialsRequest(deletions=[], upsertions=[_build_credential("bob")])
            ),
        ),
        then=(fixed_step(version=0, message=DescribeUserScramCredentialsRequest(users=[])),),
    ),
    AvoidedRequest(
        name="unregistering the broker itself",
        reason="a real broker registers again only after a restart, but the mock does so at once to remain usable",
        effect=Effect.DIFFERS_LATER,
        matches=_unregisters_the_broker,
        example=fixed_step(version=0, message=UnregisterBrokerRequest(broker_id=NODE_ID)),
        then=(fixed_step(version=1, message=DescribeClusterRequest()),),
    ),
)
