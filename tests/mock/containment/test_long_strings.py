"""An error message that quotes the longest string of a request still fits the response."""

from contextlib import aclosing

import pytest

from kafkaproto.messages import DeleteTopicsRequest
from kafkaproto.messages.base import Struct
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller import arunning, arunning_cluster
from mockcontroller.broker_role.forwarding import FORWARDED
from tests.mock.containment.clients import CODEC, connect, list_logged_exceptions, send
from tests.mock.faults.sample_requests import NODE_ID, iter_sample_exchanges
from tests.mock.handlers.envelopes import build_envelope

pytestmark = pytest.mark.extended

LONGEST = "é" * 16_383 + "x"
AUTHORIZER = {"authorizer": "standard", "super_users": "User:ANONYMOUS;User:alice"}


def lengthen_each_string(struct):
    """Yield the name of each string field, while that field alone has the longest value."""
    for name in struct.FIELDS:
        value = getattr(struct, name)
        first = value[0] if isinstance(value, list) and value else value
        if isinstance(first, Struct):
            yield from lengthen_each_string(first)
        elif isinstance(first, str) and first:
            setattr(struct, name, [LONGEST] if isinstance(value, list) else LONGEST)
            yield name
            setattr(struct, name, value)


@pytest.mark.parametrize("fault", [None, "throttle_time_ms=1 times=always"])
async def test_no_string_of_any_request_causes_an_exception(fault, caplog):
    failures = []
    async with arunning_cluster(nodes=f"{NODE_ID}=4.4", broker_listen="127.0.0.1:0", **AUTHORIZER) as cluster:
        async with aclosing(iter_sample_exchanges(cluster)) as exchanges:
            samples = [sample async for sample in exchanges]
        if fault is not None:
            cluster.fault(fault)
        response_count = 0
        for sample in samples:
            body = CODEC.decode_request(sample.frame).body
            for name in lengthen_each_string(body):
                async with connect(cluster, sample.listener) as client:
                    response_count += await send(client, body, sample.version) is not None
                    if sample.listener == "controller" and sample.key in FORWARDED:
                        assert await send(client, build_envelope(body, sample.version), version=0)
                failures += [(body.NAME, name, str(error)[:200]) for error in list_logged_exceptions(caplog)]
                caplog.clear()
        assert failures == []
    assert response_count > len(samples)


async def test_truncated_message_keeps_its_error_code():
    async with arunning() as mock, connect(mock) as client:
        response = await send(client, DeleteTopicsRequest(topic_names=[LONGEST], timeout_ms=1000), version=5)
    [result] = response.responses
    assert (result.name, result.error_code) == (LONGEST, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    assert result.error_message.endswith("é…")
