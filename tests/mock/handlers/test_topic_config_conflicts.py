"""A topic's configs must agree with each other and with the node (C4).

With config validation off, the expected errors are those of a real 4.4.0 controller.
Ids such as C4 refer to docs/dev/requirements.md.
"""

from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import BROKER, BROKER_DEFAULTS_NAME, TOPIC, set_config, store_unchecked
from tests.support.mocks.controller_harness import running_controller

MIN_LAG = "min.compaction.lag.ms"
MAX_LAG = "max.compaction.lag.ms"


async def test_minimum_compaction_lag_must_not_exceed_the_topics_own_maximum():
    async with running_controller(topic="t") as peer:
        # The brokers' default does not count.
        assert (
            await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.cleaner.max.compaction.lag.ms", "5")
            == ErrorCode.NONE
        )
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "500") == ErrorCode.NONE

        assert await set_config(peer, TOPIC, "t", MAX_LAG, "499") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", MAX_LAG, "500") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "501") == ErrorCode.INVALID_CONFIG


async def test_compaction_lag_is_compared_after_trimming_control_characters():
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "\x015") == ErrorCode.NONE

        assert await set_config(peer, TOPIC, "t", MAX_LAG, "4\x01") == ErrorCode.INVALID_CONFIG


async def test_topic_cannot_enable_remote_storage_that_the_node_lacks():
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, TOPIC, "t", "remote.storage.enable", "TRUE") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", "remote.storage.enable", "false") == ErrorCode.NONE


async def test_stored_conflict_blocks_only_changes_of_the_conflicting_configs():
    async with running_controller(config_validation="on", topic="t") as peer:
        for key, value in {MIN_LAG: "9", MAX_LAG: "1", "remote.storage.enable": "true"}.items():
            await store_unchecked(peer, TOPIC, "t", key, value)

        assert await set_config(peer, TOPIC, "t", "retention.ms", "5") == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "2") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, TOPIC, "t", MIN_LAG, "1") == ErrorCode.NONE


async def test_stored_non_numeric_maximum_lag_does_not_block_the_minimum():
    async with running_controller(config_validation="on", topic="t") as peer:
        await store_unchecked(peer, TOPIC, "t", MAX_LAG, "x")

        assert await set_config(peer, TOPIC, "t", MIN_LAG, "2") == ErrorCode.NONE
