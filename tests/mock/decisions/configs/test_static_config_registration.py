"""Tests how a controller stores the static configs that brokers report in their registration (C1, C2).

The option ``static_configs`` enables a draft KIP, which adds them to BrokerRegistration v6 and RegisterBrokerRecord v5.
Without static configs, the record has version 3 at metadata.version 29, and version 4 from level 30.

Requirement ids, such as C1, are defined in docs/dev/requirements.md.
"""

from __future__ import annotations

import pytest

from kafkaproto.kraft.metadata.image import Image
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.sets import SchemaSet
from tests.support.mocks.broker_requests import CLUSTER_ID, build_broker_registration, draw_uuid
from tests.support.mocks.controller_harness import Peer, running_controller
from tests.support.mocks.reporting_brokers import build_reporting_registration, send_registration

REPORTED = (("num.io.threads", "8"), ("ssl.key.password", None))
"""A broker reports a sensitive config without its value."""


def get_last_record(peer: Peer):
    last_batch = list(peer.controller.log)[-1]
    return last_batch.records[-1]


@pytest.mark.parametrize(("static_configs", "highest_version"), [(True, 6), (False, 4)], ids=["enabled", "disabled"])
async def test_registration_v6_is_advertised_only_with_static_configs(static_configs, highest_version) -> None:
    async with running_controller(static_configs=static_configs) as peer:
        response = await peer.api_versions()
    ranges = {api.api_key: (api.min_version, api.max_version) for api in response.api_keys}
    assert ranges[ApiKey.BROKER_REGISTRATION] == (0, highest_version)


@pytest.mark.parametrize(
    ("level", "record_version", "stored"),
    [
        pytest.param(29, 3, (), id="dropped below level 30"),
        pytest.param(30, 5, REPORTED, id="stored at level 30"),
        pytest.param(33, 5, REPORTED, id="stored at the latest level"),
    ],
)
async def test_static_configs_are_stored_from_level_30(level, record_version, stored) -> None:
    """The log, the image and a snapshot of it hold the same configs."""
    async with running_controller(static_configs=True, metadata_version=level, cluster_id=CLUSTER_ID) as peer:
        assert await send_registration(peer, build_reporting_registration(1, *REPORTED)) == ErrorCode.NONE
        record = get_last_record(peer)
        image = peer.controller.state.committed
    assert record.version == record_version
    assert record.message.NAME == "RegisterBrokerRecord"
    assert image.brokers[1].static_configs == stored

    restored = Image()
    restored.features = image.features.clone()
    for snapshot_record in image.brokers.records(level):
        restored.brokers.register(snapshot_record, offset=0)
    assert dict(restored.brokers) == dict(image.brokers)
    assert dict(image.clone().brokers) == dict(image.brokers)


@pytest.mark.parametrize("request_version", [4, 5])
@pytest.mark.parametrize(("level", "record_version"), [(29, 3), (30, 4), (33, 4)])
async def test_registration_of_an_older_version_clears_static_configs(level, record_version, request_version) -> None:
    async with running_controller(static_configs=True, metadata_version=level, cluster_id=CLUSTER_ID) as peer:
        first_request = build_reporting_registration(1, *REPORTED)
        assert await send_registration(peer, first_request) == ErrorCode.NONE
        request = build_reporting_registration(1, incarnation_id=first_request.incarnation_id, log_dirs=[draw_uuid()])
        assert await send_registration(peer, request, request_version) == ErrorCode.NONE
        assert peer.controller.state.committed.brokers[1].static_configs == ()
        assert get_last_record(peer).version == record_version


@pytest.mark.parametrize("static_configs", [True, False], ids=["enabled", "disabled"])
async def test_registration_v4_of_apache_kafka_is_accepted(static_configs) -> None:
    frame = SchemaSet.bundled().encode_request(build_broker_registration(), version=4, correlation_id=1, client_id="b")
    async with running_controller(static_configs=static_configs, cluster_id=CLUSTER_ID) as peer:
        request = peer.controller.schema_set.decode_request(frame)
        assert (await peer.reply(request.body, version=4)).outcome == "NONE"
        assert get_last_record(peer).version == 4
