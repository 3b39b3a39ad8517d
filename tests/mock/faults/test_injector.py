"""What the injector does and reports if an action does not fit its request."""

import inspect

import pytest

from kafkaproto import messages
from kafkaproto.messages.metadata_request import MetadataRequestTopic
from kafkaproto.messages.metadata_response import MetadataResponseBroker
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.exchange.requests import Client, NoResponse, Reply, RequestContext
from mockcontroller.faults.actions import FaultActions
from mockcontroller.faults.fault import Fault
from mockcontroller.faults.injector import FaultInjector
from mockcontroller.faults.registry import FaultRegistry
from tests.mock.faults.raw_exchange import CODEC

BROKER_ID = 1
ALL_TOPICS = messages.MetadataRequest(topics=None)
ONE_TOPIC = messages.MetadataRequest(topics=[MetadataRequestTopic(name="orders")])


class Broker:
    """A broker without topics, which takes every Produce request for one with acks=0."""

    node_id = BROKER_ID
    schema_set = CODEC

    def answer(self, context):
        version = context.request.api_version
        if context.api_name == "Produce":
            return NoResponse(messages.ProduceResponse(), version)
        return Reply(messages.MetadataResponse(brokers=[MetadataResponseBroker(node_id=BROKER_ID)]), version)


class QuorumWithoutMajority:
    async def elect(self, node_id):
        raise ValueError("no majority")


def build_proxied_context(body, version=12):
    request = CODEC.decode_request(CODEC.encode_request(body, version))
    return RequestContext(request, Client("127.0.0.1:1", kind="broker", proxied=True))


async def send_with_fault(fault, context):
    registry = FaultRegistry([BROKER_ID], changed=lambda: None, hit=lambda: None)
    registry.add(fault)
    reply = FaultInjector(Broker(), registry, QuorumWithoutMajority()).answer(context)
    return await reply if inspect.isawaitable(reply) else reply


async def test_topic_error_is_merged_into_the_brokers_own_response():
    fault = Fault.parse("Metadata error=LEADER_NOT_AVAILABLE")

    reply = await send_with_fault(fault, build_proxied_context(ONE_TOPIC))

    assert [broker.node_id for broker in reply.body.brokers] == [BROKER_ID]
    assert [topic.error_code for topic in reply.body.topics] == [ErrorCode.LEADER_NOT_AVAILABLE]
    assert fault.warning is None


async def test_topic_error_lets_a_request_for_all_topics_pass_with_a_warning():
    fault = Fault.parse("Metadata error=LEADER_NOT_AVAILABLE")

    await send_with_fault(fault, build_proxied_context(ALL_TOPICS))

    assert fault.hits == 0
    assert "named no item that can carry LEADER_NOT_AVAILABLE" in fault.warning


async def test_triggered_error_that_misses_its_client_is_a_failure(caplog):
    fault = Fault.parse("Metadata error=LEADER_NOT_AVAILABLE")

    await FaultActions(Broker(), QuorumWithoutMajority()).apply(fault, build_proxied_context(ALL_TOPICS))

    assert "the client did not get the error" in fault.failure
    assert fault.failure in caplog.text


@pytest.mark.parametrize("action", ["corrupt", "truncate"])
async def test_altering_a_missing_response_is_a_failure(action, caplog):
    fault = Fault.parse(f"Produce {action}=1")

    await send_with_fault(fault, build_proxied_context(messages.ProduceRequest(acks=0)))

    assert fault.failure.startswith(f"{action} needs a response")
    assert fault.failure in caplog.text


async def test_impossible_election_is_logged_and_the_request_is_handled(caplog):
    reply = await send_with_fault(Fault.parse(f"elect={BROKER_ID}"), build_proxied_context(ALL_TOPICS))

    assert reply.outcome == "NONE"
    assert "changed nothing: no majority" in caplog.text


async def test_edit_function_may_only_observe_without_a_warning(caplog):
    responses = []

    await send_with_fault(Fault.parse({"api": "Metadata", "edit": responses.append}), build_proxied_context(ALL_TOPICS))

    assert len(responses) == 1
    assert "changed nothing" not in caplog.text


async def test_error_for_an_unsupported_api_versions_request_uses_version_0():
    context = build_proxied_context(messages.ApiVersionsRequest(), version=3)
    context.unsupported_version = True

    reply = await send_with_fault(Fault.parse("ApiVersions error=INVALID_REQUEST"), context)

    assert reply.body.error_code == ErrorCode.INVALID_REQUEST
    assert reply.version == 0
