"""Validation of altered configs against Kafka's rules and a constraints file (C4, C8).

A constraints file turns validation on. The controller is at metadata.version 33 unless a test sets another level.
Ids such as C4 refer to docs/dev/requirements.md.
"""

import pytest
import trio

from kafkaproto.kraft.metadata.configs import Resource
from kafkaproto.protocol.error_codes import ErrorCode
from tests.support.mocks.config_requests import (
    APPEND,
    BROKER,
    BROKER_DEFAULTS_NAME,
    CANARY,
    DELETE,
    SET,
    SUBTRACT,
    TOPIC,
    UNKNOWN_OPERATION,
    alter_configs,
    alter_resources,
    build_resource,
    get_configs,
    replace_configs,
    set_config,
    store_unchecked,
)
from tests.support.mocks.controller_harness import running_controller

THREADS = "log.cleaner.threads"

# Kafka's own minimum is 1 MiB. These constraints raise it to 16 MiB from metadata.version 30 (4.3) on.
SEGMENT_CONSTRAINTS = """
[[constraint]]
resource = "broker"
config = "log.segment.bytes"
from = 30
at_least = 16777216
source = "illustrative"

[[constraint]]
resource = "topic"
config = "segment.bytes"
from = 30
at_least = 16777216
source = "illustrative"
"""
SMALL_SEGMENT = "2000000"
"""A segment size that Kafka accepts and the constraints reject."""

CUSTOM_CONFIGS = """
[[config]]
name = "acme.zones"
type = "LIST"
default = "north,south"
documentation = "Where brokers may be."
each_of = ["north", "south", "west"]

[[config]]
name = "acme.key"
type = "PASSWORD"

[[config]]
resource = "topic"
name = "acme.tags"
type = "LIST"
default = ""

[[constraint]]
config = "acme.zones"
from = 33
each_of = ["south", "west"]
"""

PASSWORD_CONSTRAINT = """
[[constraint]]
config = "ssl.key.password"
from = 30
pattern = "x"
source = "test"
"""


@pytest.fixture
def write_constraints(tmp_path):
    """A function that writes a constraints file, and returns its path."""

    def write(text):
        path = tmp_path / "constraints.toml"
        path.write_text(text)
        return path

    return write


@pytest.fixture
def segment_constraints(write_constraints):
    return write_constraints(SEGMENT_CONSTRAINTS)


async def alter_defaults(peer, *changes, **options):
    """Alter the default configs of all brokers, and return the error code and message."""
    (result,) = await alter_resources(peer, build_resource(BROKER, BROKER_DEFAULTS_NAME, *changes), **options)
    return result


@pytest.mark.parametrize(
    ("resource_type", "name", "change", "expected_error"),
    [
        pytest.param(
            BROKER, BROKER_DEFAULTS_NAME, (THREADS, "abc", SET), ErrorCode.NONE, id="broker value of an invalid type"
        ),
        pytest.param(TOPIC, "t", ("retention.ms", "abc", SET), ErrorCode.INVALID_CONFIG, id="invalid type"),
        pytest.param(TOPIC, "t", ("no.such", "1", SET), ErrorCode.INVALID_CONFIG, id="unknown key"),
        pytest.param(TOPIC, "t", ("min.insync.replicas", "0", SET), ErrorCode.INVALID_CONFIG, id="below the minimum"),
        pytest.param(TOPIC, "t", ("cleanup.policy", "x", APPEND), ErrorCode.INVALID_CONFIG, id="invalid list entry"),
        pytest.param(TOPIC, "t", ("segment.bytes", SMALL_SEGMENT, SET), ErrorCode.NONE, id="valid for Kafka"),
    ],
)
async def test_without_validation_only_topic_values_are_checked(resource_type, name, change, expected_error):
    """A real controller leaves broker configs to the forwarding broker: docs/dev/kafka-behaviour.md, §10."""
    async with running_controller(topic="t") as peer:
        assert await alter_configs(peer, resource_type, name, change) == expected_error


async def test_below_a_constraints_level_only_kafkas_rules_apply(segment_constraints):
    async with running_controller(config_constraints=segment_constraints, topic="t", metadata_version="4.2") as peer:
        assert await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, THREADS, "abc") == ErrorCode.INVALID_CONFIG
        assert (
            await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "log.segment.bytes", SMALL_SEGMENT) == ErrorCode.NONE
        )
        assert await set_config(peer, TOPIC, "t", "segment.bytes", SMALL_SEGMENT) == ErrorCode.NONE


@pytest.mark.parametrize("validate_only", [True, False])
@pytest.mark.parametrize(
    ("resource_type", "name", "key"),
    [(BROKER, BROKER_DEFAULTS_NAME, "log.segment.bytes"), (TOPIC, "t", "segment.bytes")],
)
async def test_value_that_violates_a_constraint_is_rejected_and_quoted(
    segment_constraints, resource_type, name, key, validate_only
):
    resource = build_resource(resource_type, name, (key, SMALL_SEGMENT, SET))
    async with running_controller(config_constraints=segment_constraints, topic="t") as peer:
        (result,) = await alter_resources(peer, resource, validate_only=validate_only)

    error_code, message = result
    assert error_code == ErrorCode.INVALID_CONFIG
    assert f"{key}={SMALL_SEGMENT}" in message


async def test_error_names_both_kafkas_rule_and_the_constraint(segment_constraints):
    async with running_controller(config_constraints=segment_constraints) as peer:
        _, message = await alter_defaults(peer, ("log.segment.bytes", "14", SET))

    assert message == "log.segment.bytes=14: must be at least 1048576 and must be at least 16777216"


async def test_validate_only_writes_no_record(segment_constraints):
    async with running_controller(config_constraints=segment_constraints) as peer:
        record_count = len(peer.records)

        error_code, _ = await alter_defaults(peer, ("log.segment.bytes", "16777216", SET), validate_only=True)

        assert error_code == ErrorCode.NONE
        assert len(peer.records) == record_count


@pytest.mark.parametrize(
    "changes",
    [
        pytest.param([("a", None, SET)], id="null value"),
        pytest.param([("a", "1", UNKNOWN_OPERATION)], id="unknown operation"),
        pytest.param([("a", "1", SET), ("a", "2", SET)], id="duplicate key"),
    ],
)
async def test_with_validation_malformed_changes_are_invalid_requests(segment_constraints, changes):
    async with running_controller(config_constraints=segment_constraints) as peer:
        assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, *changes) == ErrorCode.INVALID_REQUEST


async def test_with_validation_legacy_alter_configs_rejects_null(segment_constraints):
    async with running_controller(config_constraints=segment_constraints) as peer:
        assert await replace_configs(peer, BROKER, BROKER_DEFAULTS_NAME, [("a", None)]) == ErrorCode.INVALID_REQUEST


async def test_list_operations_on_a_custom_config_start_from_its_default(write_constraints):
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS), topic="t") as peer:
        assert (
            await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, ("acme.zones", "north", SUBTRACT)) == ErrorCode.NONE
        )
        assert get_configs(peer)["acme.zones"] == "south"

        assert (
            await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, ("acme.zones", "west,south", APPEND))
            == ErrorCode.NONE
        )
        assert get_configs(peer)["acme.zones"] == "south,west"

        assert await alter_configs(peer, TOPIC, "t", ("acme.tags", "a,b", APPEND)) == ErrorCode.NONE
        assert get_configs(peer, Resource(TOPIC, "t")) == {"acme.tags": "a,b"}


async def test_invalid_result_of_an_append_is_reported_once(write_constraints):
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS)) as peer:
        await set_config(peer, BROKER, BROKER_DEFAULTS_NAME, "acme.zones", "south,west")

        error_code, message = await alter_defaults(peer, ("acme.zones", "north,east", APPEND))

    assert error_code == ErrorCode.INVALID_CONFIG
    assert message.count("acme.zones=south,west,north,east") == 1


@pytest.mark.parametrize(
    ("resource_type", "name", "key"),
    [
        pytest.param(TOPIC, "t", "acme.zones", id="broker list at a topic"),
        pytest.param(BROKER, BROKER_DEFAULTS_NAME, "acme.tags", id="topic list at a broker"),
        pytest.param(BROKER, BROKER_DEFAULTS_NAME, "acme.key", id="password"),
        pytest.param(
            BROKER, BROKER_DEFAULTS_NAME, "listener.name.x.ssl.cipher.suites", id="list with a listener prefix"
        ),
        pytest.param(BROKER, BROKER_DEFAULTS_NAME, "no.such", id="unknown key"),
    ],
)
async def test_append_is_rejected_unless_the_resource_defines_that_list(write_constraints, resource_type, name, key):
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS), topic="t") as peer:
        assert await alter_configs(peer, resource_type, name, (key, "a", APPEND)) == ErrorCode.INVALID_CONFIG


async def test_custom_list_is_unknown_without_its_constraints_file():
    async with running_controller() as peer:
        assert (
            await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, ("acme.zones", "west", APPEND))
            == ErrorCode.INVALID_CONFIG
        )


async def test_changed_constraints_file_takes_effect_only_at_the_next_start(segment_constraints):
    change = ("log.segment.bytes", SMALL_SEGMENT, SET)
    file = trio.Path(segment_constraints)
    async with running_controller(config_constraints=segment_constraints) as peer:
        await file.unlink()
        assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, change) == ErrorCode.INVALID_CONFIG

        await file.write_text(SEGMENT_CONSTRAINTS.replace("16777216", "1000000"))
        assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, change) == ErrorCode.INVALID_CONFIG

    async with running_controller(config_constraints=segment_constraints) as peer:
        assert await alter_configs(peer, BROKER, BROKER_DEFAULTS_NAME, change) == ErrorCode.NONE


@pytest.mark.parametrize(
    ("resource_type", "name", "key"), [(BROKER, BROKER_DEFAULTS_NAME, THREADS), (TOPIC, "t", "retention.ms")]
)
async def test_error_for_a_very_long_value_still_fits_the_response(resource_type, name, key):
    long_value = "\N{SNOWMAN}" * 10_000
    async with running_controller(config_validation="on", topic="t") as peer:
        assert await set_config(peer, resource_type, name, key, long_value) == ErrorCode.INVALID_CONFIG


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "other_key"),
    [
        (BROKER, BROKER_DEFAULTS_NAME, "log.segment.bytes", "num.io.threads"),
        (TOPIC, "t", "segment.bytes", "retention.ms"),
    ],
)
async def test_stored_violation_blocks_only_another_invalid_value(
    segment_constraints, resource_type, name, key, other_key
):
    async with running_controller(config_constraints=segment_constraints, topic="t") as peer:
        await store_unchecked(peer, resource_type, name, key, "14")

        # Other configs may change, and the stored value may be repeated or deleted.
        assert await set_config(peer, resource_type, name, other_key, "5") == ErrorCode.NONE
        assert await set_config(peer, resource_type, name, key, "14") == ErrorCode.NONE
        assert await set_config(peer, resource_type, name, key, "15") == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, resource_type, name, (key, None, DELETE)) == ErrorCode.NONE
        assert key not in get_configs(peer, Resource(resource_type, name))


async def test_rejected_password_is_in_neither_the_response_nor_the_log(write_constraints, caplog):
    async with running_controller(config_constraints=write_constraints(PASSWORD_CONSTRAINT)) as peer:
        error_code, message = await alter_defaults(peer, ("ssl.key.password", CANARY, SET))

    assert error_code == ErrorCode.INVALID_CONFIG
    assert "[hidden]" in message
    assert CANARY not in message
    assert CANARY not in caplog.text
