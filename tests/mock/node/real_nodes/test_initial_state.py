"""The topics of ``--topic`` reach a real leader in as few requests as Kafka accepts."""

from unittest.mock import AsyncMock

import pytest

from kafkaproto.messages import CreateTopicsResponse
from kafkaproto.messages.create_topics_response import CreatableTopicResult
from kafkaproto.protocol.addresses import Address
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.node.errors import RealNodeError
from mockcontroller.node.plan import Plan
from mockcontroller.node.real_nodes import initial_state


async def create_topics(monkeypatch, topics, rejected_names=()):
    """Return the topic names of each request. The leader returns its results in reverse order."""
    requests = []

    def respond(_settings, _host, _port, _seconds, request, _answer):
        names = [topic.name for topic in request.topics]
        requests.append(names)
        codes = dict.fromkeys(rejected_names, ErrorCode.INVALID_PARTITIONS)
        results = [CreatableTopicResult(name=name, error_code=codes.get(name, 0)) for name in reversed(names)]
        return CreateTopicsResponse(topics=results)

    monkeypatch.setattr(initial_state, "send_request", AsyncMock(side_effect=respond))
    plan = Plan.of({"topic": topics, "broker_listen": "127.0.0.1:0"})
    await initial_state.write_initial_state(plan, Address("leader.test", 9093))
    return requests


async def test_topics_share_a_request_up_to_the_limit_of_records(monkeypatch):
    assert await create_topics(monkeypatch, ["a:4999", "b:4999", "c", "d"]) == [["a", "b"], ["c", "d"]]


async def test_error_names_the_first_rejected_topic(monkeypatch):
    with pytest.raises(RealNodeError, match="--topic b: the leader responds with INVALID_PARTITIONS"):
        await create_topics(monkeypatch, ["a", "b", "c"], rejected_names=["b", "c"])
