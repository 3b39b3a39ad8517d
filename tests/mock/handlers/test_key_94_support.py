"""API key 94 by release and fork: Kafka's UnregisterController or the fork's DecommissionController.

Requirement ids (such as d14) refer to docs/dev/requirements.md.
"""

import pytest

from kafkaproto.messages import UnregisterControllerRequest, UnregisterControllerResponse
from kafkaproto.messages.decommission import DecommissionControllerRequest, DecommissionControllerResponse
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.releases import RELEASES, is_since
from tests.support.mocks.controller_harness import STALE_4_0, STALE_ID, running_controller

KEY_94 = ApiKey.UNREGISTER_CONTROLLER
WITH_STALE = {"register": [STALE_4_0]}
OLDER_RELEASES = [release for release in RELEASES if not is_since(release, "4.4")]

# Nodes as (release, behaviour). The fork's behaviour is "patched".
OLDER_STOCK_NODES = [(release, "vanilla") for release in OLDER_RELEASES]
OLDER_FORK_NODES = [(release, "patched") for release in OLDER_RELEASES]
NODES_4_4 = [("4.4", "vanilla"), ("4.4", "patched")]


@pytest.mark.parametrize(("release", "behaviour"), [("4.4", "vanilla"), ("4.4", "patched"), ("4.2", "patched")])
async def test_d14_success_has_the_same_bytes_for_deletion_and_marker(release, behaviour):
    """The message is empty, so it promises no deletion where the registration is only marked (D18)."""
    expected_fields = {
        "length": "0000000d",
        "correlation id": "00000007",
        "header tags": "00",
        "throttle time": "00000000",
        "error code": "0000",
        "empty, not null, message": "01",
        "tags": "00",
    }
    async with running_controller(WITH_STALE, release=release, behaviour=behaviour) as peer:
        schema_set = peer.controller.schema_set
        reply = await peer.reply(schema_set.request(KEY_94)(controller_id=STALE_ID))

    frame = schema_set.encode_response(reply.body, reply.version, correlation_id=7)
    assert frame.hex() == "".join(expected_fields.values())


@pytest.mark.parametrize(("release", "behaviour"), OLDER_FORK_NODES + NODES_4_4)
async def test_d16_key_94_is_served_by_4_4_and_the_fork(release, behaviour):
    """``gates`` has the lowest and highest version of each API that a listener serves."""
    async with running_controller(release=release, behaviour=behaviour) as peer:
        assert peer.controller.gates["controller"][KEY_94] == (0, 0)


@pytest.mark.parametrize("release", OLDER_RELEASES)
async def test_d16_key_94_is_not_served_by_stock_kafka_before_4_4(release):
    async with running_controller(release=release, behaviour="vanilla") as peer:
        assert KEY_94 not in peer.controller.gates["controller"]


@pytest.mark.parametrize(("release", "behaviour"), OLDER_STOCK_NODES + OLDER_FORK_NODES + NODES_4_4)
async def test_d16_node_advertises_exactly_what_it_serves(release, behaviour):
    async with running_controller(release=release, behaviour=behaviour) as peer:
        served = peer.controller.gates["controller"]
        response = await peer.api_versions()

    assert {api.api_key: (api.min_version, api.max_version) for api in response.api_keys} == served


@pytest.mark.parametrize("release", OLDER_RELEASES)
async def test_d14_key_94_is_decommission_controller_in_the_fork_before_4_4(release):
    async with running_controller(release=release, behaviour="patched") as peer:
        assert peer.controller.schema_set.request(KEY_94) is DecommissionControllerRequest
        assert peer.controller.schema_set.response(KEY_94) is DecommissionControllerResponse


@pytest.mark.parametrize(("release", "behaviour"), OLDER_STOCK_NODES + NODES_4_4)
async def test_d14_key_94_is_unregister_controller_in_stock_kafka_and_4_4(release, behaviour):
    async with running_controller(release=release, behaviour=behaviour) as peer:
        assert peer.controller.schema_set.request(KEY_94) is UnregisterControllerRequest
        assert peer.controller.schema_set.response(KEY_94) is UnregisterControllerResponse
