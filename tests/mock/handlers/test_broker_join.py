"""Replays the recorded registrations and heartbeats of a real 4.4.0 broker, and compares the responses."""

import copy
import gzip
import json

import pytest

import kafkaproto
from kafkaproto.messages import BrokerHeartbeatRequest, BrokerRegistrationResponse, RegisterBrokerRecord
from kafkaproto.protocol.api_keys import ApiKey
from mockcontroller.exchange.requests import Client, RequestContext
from tests.support.mocks.broker_requests import CLUSTER_OPTIONS
from tests.support.mocks.controller_harness import dispatch_request, running_controller
from tests.support.paths import GOLDEN

SESSIONS = GOLDEN / "sessions" / "sessions.jsonl.gz"
REPLAYED_APIS = (ApiKey.BROKER_REGISTRATION, ApiKey.BROKER_HEARTBEAT)
MIN_RECORDED_HEARTBEATS = 8
"""Each replay has at least this many, so fewer mean that the recording was not read completely."""
STOCK_RECORD_VERSION = 4
"""The version of RegisterBrokerRecord without static configs, which version 5 adds."""


def read_exchanges(scenarios):
    """Yield each registration and heartbeat of these scenarios as its request, version and recorded response."""
    with gzip.open(SESSIONS, "rt", encoding="utf-8") as file:
        rows = [row for row in map(json.loads, file) if row["scenario"] in scenarios]
    request_rows = {}
    for row in rows:
        exchange_id = (row["scenario"], row["conn"], row.get("correlation_id"))
        if row["direction"] == "request" and row["api_key"] in REPLAYED_APIS:
            request_rows[exchange_id] = row
        elif row["direction"] == "response" and exchange_id in request_rows:
            request_row = request_rows.pop(exchange_id)
            version = request_row["api_version"]
            request = kafkaproto.decode_request(bytes.fromhex(request_row["hex"]))
            response = kafkaproto.decode_response(bytes.fromhex(row["hex"]), request_row["api_key"], version)
            yield request.body, version, response.body


async def send_as_stock_broker(peer, request, version):
    """Send a request and decode its response with Kafka's own definitions, whichever overlay the controller has."""
    schema_set = peer.controller.schema_set
    request_frame = kafkaproto.encode_request(request, version, client_id="broker")
    context = RequestContext(schema_set.decode_request(request_frame), Client("broker:1"))
    reply = await dispatch_request(peer.controller, context)
    response_frame = schema_set.encode_response(reply.body, reply.version, correlation_id=0)
    return kafkaproto.decode_response(response_frame, request.schema().api_key, version).body


async def replay(peer, exchanges):
    """Send the recorded requests, and return the responses that differ from the recorded ones.

    A broker epoch is an offset, and the mock's log has another length. So heartbeats are shifted by that difference.
    """
    offset_shift = 0
    differing_responses = []
    for request, version, recorded in copy.deepcopy(exchanges):
        if isinstance(request, BrokerHeartbeatRequest):
            request.broker_epoch += offset_shift
            request.current_metadata_offset += offset_shift
        response = await send_as_stock_broker(peer, request, version)
        if isinstance(recorded, BrokerRegistrationResponse):
            offset_shift = response.broker_epoch - recorded.broker_epoch
            recorded.broker_epoch = response.broker_epoch
        if response != recorded:
            differing_responses.append(response)
    return differing_responses


def list_registration_records(peer):
    records = []
    for batch in peer.controller.log:
        records += [record for record in batch.records if isinstance(record.message, RegisterBrokerRecord)]
    return records


@pytest.mark.parametrize(
    ("scenarios", "difference_count"),
    [
        pytest.param(["broker-join-44"], 0, id="first start"),
        # The recorded broker led a partition, which the real controller moved first. That took one more heartbeat.
        pytest.param(["broker-rejoin-44", "broker-shutdown-44"], 1, id="restart and shutdown"),
    ],
)
@pytest.mark.parametrize("static_configs", [False, True])
async def test_recorded_broker_is_served_and_registered_as_by_a_real_controller(
    scenarios, difference_count, static_configs
):
    """Support for static configs (C1 in docs/dev/requirements.md) does not affect a broker that sends none."""
    exchanges = list(read_exchanges(scenarios))
    heartbeats = [request for request, _, _ in exchanges if isinstance(request, BrokerHeartbeatRequest)]
    assert len(heartbeats) >= MIN_RECORDED_HEARTBEATS

    async with running_controller(CLUSTER_OPTIONS, static_configs=static_configs) as peer:
        differing_responses = await replay(peer, exchanges)
        records = list_registration_records(peer)

    assert len(differing_responses) == difference_count
    assert {record.version for record in records} == {STOCK_RECORD_VERSION}
    assert not any(getattr(record.message, "static_configs", None) for record in records)
