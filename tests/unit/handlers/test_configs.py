"""IncrementalAlterConfigs, AlterConfigs and DescribeConfigs for brokers and topics (C4, C8).

With validation off, the expected errors are those of a real 4.4.0 controller for the same requests.
"""

import pytest
import trio

from kafkaproto.constants import ConfigSource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.configs import Resource
from tests.unit.controller.harness import running_controller
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    INT_TYPE,
    METRICS,
    SET,
    SUBTRACT,
    TOPIC,
    alter_configs,
    alter_resources,
    build_resource,
    describe_by_name,
    describe_configs,
    get_configs,
    list_synonyms,
    replace_configs,
    set_config,
    store_unchecked,
)

NODE_ID = "3000"
UNKNOWN_NODE_ID = "7"
UNKNOWN_OPERATION = 9
POLICY = "log.cleanup.policy"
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
    (result,) = await alter_resources(peer, build_resource(BROKER, "", *changes), **options)
    return result


@pytest.mark.parametrize(
    ("changes", "expected_configs"),
    [
        pytest.param([(THREADS, "abc", SET)], {THREADS: "abc"}, id="set"),
        pytest.param([(THREADS, "2", SET), (THREADS, "9", DELETE)], {}, id="delete ignores its value"),
        pytest.param([(POLICY, "compact", SET), (POLICY, None, SET)], {}, id="null deletes"),
        pytest.param([(POLICY, "compact", APPEND)], {POLICY: "delete,compact"}, id="append to the default"),
        pytest.param(
            [(POLICY, "compact", APPEND), (POLICY, "compact,compact", APPEND)],
            {POLICY: "delete,compact"},
            id="append no duplicate",
        ),
        pytest.param([(POLICY, "compact", APPEND), (POLICY, "delete,", SUBTRACT)], {POLICY: "compact"}, id="subtract"),
        pytest.param([(POLICY, "compact", SET), (POLICY, "compact", SUBTRACT)], {POLICY: ""}, id="subtract the last"),
    ],
)
async def test_consecutive_operations_give_kafkas_value(changes, expected_configs):
    """C4."""
    async with running_controller(metadata_version="3.9") as peer:
        for change in changes:
            assert await alter_configs(peer, BROKER, "", change) == ErrorCode.NONE

        assert get_configs(peer) == expected_configs


async def test_last_change_of_a_key_in_one_request_wins():
    async with running_controller(metadata_version="3.9") as peer:
        assert await alter_configs(peer, BROKER, "", ("no.such", "1", SET), ("no.such", "2", SET)) == ErrorCode.NONE

        assert get_configs(peer) == {"no.such": "2"}


@pytest.mark.parametrize(
    ("change", "expected_error"),
    [
        ((THREADS, "2", APPEND), ErrorCode.INVALID_CONFIG),
        ((POLICY, None, APPEND), ErrorCode.UNKNOWN_SERVER_ERROR),
        ((POLICY, "x", UNKNOWN_OPERATION), ErrorCode.UNKNOWN_SERVER_ERROR),
        ((POLICY, "x", -1), ErrorCode.UNKNOWN_SERVER_ERROR),
    ],
)
async def test_invalid_operation_is_rejected(change, expected_error):
    async with running_controller(metadata_version="3.9") as peer:
        assert await alter_configs(peer, BROKER, "", change) == expected_error


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "expected_error"),
    [
        (BROKER, "x", THREADS, ErrorCode.INVALID_REQUEST),
        (BROKER, "-3", THREADS, ErrorCode.INVALID_REQUEST),
        (BROKER, UNKNOWN_NODE_ID, THREADS, ErrorCode.BROKER_ID_NOT_REGISTERED),
        (BROKER, NODE_ID, THREADS, ErrorCode.NONE),
        pytest.param(99, "", THREADS, ErrorCode.UNSUPPORTED_VERSION, id="undefined resource type"),
        pytest.param(0, "", THREADS, ErrorCode.UNSUPPORTED_VERSION, id="resource type UNKNOWN"),
        (METRICS, "m", THREADS, ErrorCode.INVALID_REQUEST),
        (TOPIC, "missing", THREADS, ErrorCode.INVALID_CONFIG),
        (TOPIC, "missing", "retention.ms", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (TOPIC, "", THREADS, ErrorCode.INVALID_REQUEST),
        (TOPIC, "a b", THREADS, ErrorCode.INVALID_TOPIC_EXCEPTION),
    ],
)
async def test_altered_resource_must_be_valid_and_exist(resource_type, name, key, expected_error):
    """A topic's keys are checked before its existence. ``THREADS`` is a valid key only for brokers."""
    async with running_controller(topic="t") as peer:
        assert await set_config(peer, resource_type, name, key, "2") == expected_error


async def test_duplicate_resource_gets_a_single_error():
    resource = build_resource(BROKER, "", (THREADS, "2", SET))
    async with running_controller() as peer:
        results = await alter_resources(peer, resource, resource)

    assert [error_code for error_code, _ in results] == [ErrorCode.INVALID_REQUEST]


async def test_rejected_resource_does_not_prevent_the_others():
    resources = [build_resource(BROKER, name, (THREADS, "2", SET)) for name in (UNKNOWN_NODE_ID, "")]
    async with running_controller() as peer:
        results = await alter_resources(peer, *resources)

        assert [error_code for error_code, _ in results] == [ErrorCode.BROKER_ID_NOT_REGISTERED, ErrorCode.NONE]
        assert get_configs(peer)[THREADS] == "2"


async def test_eligible_leader_replicas_forbid_a_min_isr_for_one_broker():
    """KIP-966."""
    async with running_controller() as peer:
        assert await set_config(peer, BROKER, NODE_ID, "min.insync.replicas", "2") == ErrorCode.INVALID_CONFIG


async def test_eligible_leader_replicas_forbid_removing_the_default_min_isr():
    """KIP-966."""
    other_config = ("num.io.threads", "9")
    async with running_controller() as peer:
        assert await alter_configs(peer, BROKER, "", ("min.insync.replicas", None, DELETE)) == ErrorCode.INVALID_CONFIG
        assert await replace_configs(peer, BROKER, "", [other_config]) == ErrorCode.INVALID_CONFIG
        assert await replace_configs(peer, BROKER, "", [other_config, ("min.insync.replicas", "1")]) == ErrorCode.NONE


@pytest.mark.parametrize(
    ("resource_type", "name", "change", "expected_error"),
    [
        (BROKER, "", (THREADS, "abc", SET), ErrorCode.NONE),
        (TOPIC, "t", ("retention.ms", "abc", SET), ErrorCode.INVALID_CONFIG),
        (TOPIC, "t", ("no.such", "1", SET), ErrorCode.INVALID_CONFIG),
        (TOPIC, "t", ("min.insync.replicas", "0", SET), ErrorCode.INVALID_CONFIG),
        (TOPIC, "t", ("cleanup.policy", "x", APPEND), ErrorCode.INVALID_CONFIG),
        (TOPIC, "t", ("segment.bytes", SMALL_SEGMENT, SET), ErrorCode.NONE),
    ],
)
async def test_without_validation_only_topic_values_are_checked(resource_type, name, change, expected_error):
    """As in kafka-behaviour, §10."""
    async with running_controller(topic="t") as peer:
        assert await alter_configs(peer, resource_type, name, change) == expected_error


async def test_below_a_constraints_level_only_kafkas_rules_apply(segment_constraints):
    """C4."""
    async with running_controller(config_constraints=segment_constraints, topic="t", metadata_version="4.2") as peer:
        assert await set_config(peer, BROKER, "", THREADS, "abc") == ErrorCode.INVALID_CONFIG
        assert await set_config(peer, BROKER, "", "log.segment.bytes", SMALL_SEGMENT) == ErrorCode.NONE
        assert await set_config(peer, TOPIC, "t", "segment.bytes", SMALL_SEGMENT) == ErrorCode.NONE


@pytest.mark.parametrize("validate_only", [True, False])
@pytest.mark.parametrize(
    ("resource_type", "name", "key"), [(BROKER, "", "log.segment.bytes"), (TOPIC, "t", "segment.bytes")]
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
        assert await alter_configs(peer, BROKER, "", *changes) == ErrorCode.INVALID_REQUEST


async def test_with_validation_legacy_alter_configs_rejects_null(segment_constraints):
    async with running_controller(config_constraints=segment_constraints) as peer:
        assert await replace_configs(peer, BROKER, "", [("a", None)]) == ErrorCode.INVALID_REQUEST


async def test_list_operations_on_a_custom_config_start_from_its_default(write_constraints):
    """C4."""
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS), topic="t") as peer:
        assert await alter_configs(peer, BROKER, "", ("acme.zones", "north", SUBTRACT)) == ErrorCode.NONE
        assert get_configs(peer)["acme.zones"] == "south"

        assert await alter_configs(peer, BROKER, "", ("acme.zones", "west,south", APPEND)) == ErrorCode.NONE
        assert get_configs(peer)["acme.zones"] == "south,west"

        assert await alter_configs(peer, TOPIC, "t", ("acme.tags", "a,b", APPEND)) == ErrorCode.NONE
        assert get_configs(peer, Resource(TOPIC, "t")) == {"acme.tags": "a,b"}


async def test_invalid_result_of_an_append_is_reported_once(write_constraints):
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS)) as peer:
        await set_config(peer, BROKER, "", "acme.zones", "south,west")

        error_code, message = await alter_defaults(peer, ("acme.zones", "north,east", APPEND))

    assert error_code == ErrorCode.INVALID_CONFIG
    assert message.count("acme.zones=south,west,north,east") == 1


@pytest.mark.parametrize(
    ("resource_type", "name", "key"),
    [
        pytest.param(TOPIC, "t", "acme.zones", id="broker list at a topic"),
        pytest.param(BROKER, "", "acme.tags", id="topic list at a broker"),
        pytest.param(BROKER, "", "acme.key", id="password"),
        pytest.param(BROKER, "", "listener.name.x.ssl.cipher.suites", id="list with a listener prefix"),
        pytest.param(BROKER, "", "no.such", id="unknown key"),
    ],
)
async def test_append_is_rejected_unless_the_resource_defines_that_list(write_constraints, resource_type, name, key):
    async with running_controller(config_constraints=write_constraints(CUSTOM_CONFIGS), topic="t") as peer:
        assert await alter_configs(peer, resource_type, name, (key, "a", APPEND)) == ErrorCode.INVALID_CONFIG


async def test_custom_list_is_unknown_without_its_constraints_file():
    async with running_controller() as peer:
        assert await alter_configs(peer, BROKER, "", ("acme.zones", "west", APPEND)) == ErrorCode.INVALID_CONFIG


async def test_changed_constraints_file_takes_effect_only_at_the_next_start(segment_constraints):
    change = ("log.segment.bytes", SMALL_SEGMENT, SET)
    file = trio.Path(segment_constraints)
    async with running_controller(config_constraints=segment_constraints) as peer:
        await file.unlink()
        assert await alter_configs(peer, BROKER, "", change) == ErrorCode.INVALID_CONFIG

        await file.write_text(SEGMENT_CONSTRAINTS.replace("16777216", "1000000"))
        assert await alter_configs(peer, BROKER, "", change) == ErrorCode.INVALID_CONFIG

    async with running_controller(config_constraints=segment_constraints) as peer:
        assert await alter_configs(peer, BROKER, "", change) == ErrorCode.NONE


@pytest.mark.parametrize(("resource_type", "name", "key"), [(BROKER, "", THREADS), (TOPIC, "t", "retention.ms")])
async def test_error_for_a_very_long_value_still_fits_the_response(resource_type, name, key):
    long_value = "\N{SNOWMAN}" * 10_000
    async with running_controller(config_validation="on", topic="t") as peer:
        assert await set_config(peer, resource_type, name, key, long_value) == ErrorCode.INVALID_CONFIG


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "other_key"),
    [(BROKER, "", "log.segment.bytes", "num.io.threads"), (TOPIC, "t", "segment.bytes", "retention.ms")],
)
async def test_stored_violation_blocks_only_another_invalid_value(
    segment_constraints, resource_type, name, key, other_key
):
    """C4."""
    async with running_controller(config_constraints=segment_constraints, topic="t") as peer:
        await store_unchecked(peer, resource_type, name, key, "14")

        # Other configs may change, and the stored value may be repeated or deleted.
        assert await set_config(peer, resource_type, name, other_key, "5") == ErrorCode.NONE
        assert await set_config(peer, resource_type, name, key, "14") == ErrorCode.NONE
        assert await set_config(peer, resource_type, name, key, "15") == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, resource_type, name, (key, None, DELETE)) == ErrorCode.NONE
        assert key not in get_configs(peer, Resource(resource_type, name))


@pytest.mark.parametrize(
    ("new_configs", "expected_configs"),
    [([("retention.ms", "7")], {"retention.ms": "7"}), ([("retention.ms", None)], {})],
)
async def test_legacy_alter_configs_removes_the_configs_that_it_does_not_set(new_configs, expected_configs):
    topic = Resource(TOPIC, "t")
    old_configs = {"retention.ms": "5", "cleanup.policy": "compact"}
    async with running_controller(topic="t") as peer:
        assert await replace_configs(peer, TOPIC, "t", old_configs.items()) == ErrorCode.NONE
        assert get_configs(peer, topic) == old_configs

        assert await replace_configs(peer, TOPIC, "t", new_configs) == ErrorCode.NONE

        assert get_configs(peer, topic) == expected_configs


async def test_legacy_alter_configs_rejects_an_unknown_topic():
    async with running_controller() as peer:
        assert await replace_configs(peer, TOPIC, "missing", []) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


@pytest.mark.parametrize(
    ("resource_type", "name", "key", "new_record_count"),
    [(BROKER, "", "num.io.threads", 1), (TOPIC, "t", "retention.ms", 0)],
)
async def test_unchanged_value_is_written_again_only_for_brokers(resource_type, name, key, new_record_count):
    """KAFKA-14136."""
    async with running_controller(topic="t") as peer:
        await set_config(peer, resource_type, name, key, "5")
        record_count = len(peer.records)

        assert await set_config(peer, resource_type, name, key, "5") == ErrorCode.NONE

        assert len(peer.records) == record_count + new_record_count


def allow_only_admin(principal, _operation):
    return principal == "User:admin"


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (BROKER, UNKNOWN_NODE_ID, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        (TOPIC, "missing", ErrorCode.TOPIC_AUTHORIZATION_FAILED),
    ],
)
async def test_permission_is_checked_before_existence(resource_type, name, expected_error):
    async with running_controller(authorizer=allow_only_admin) as peer:
        assert await set_config(peer, resource_type, name, "x", "5") == expected_error

        result = await describe_configs(peer, resource_type, name)
        assert result.error_code == expected_error


async def test_permission_is_checked_before_leadership():
    async with running_controller(authorizer=allow_only_admin) as peer:
        assert await set_config(peer, BROKER, "", "x", "5", principal="User:admin") == ErrorCode.NONE

        peer.controller.resign()

        assert await set_config(peer, BROKER, "", "x", "5", principal="User:admin") == ErrorCode.NOT_CONTROLLER
        assert await set_config(peer, BROKER, "", "x", "5") == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_default_resource_lists_what_is_set_and_hides_unknown_values():
    """C8."""
    async with running_controller(metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, "", "log.segment.bytes", "2000000") == ErrorCode.NONE
        assert await set_config(peer, BROKER, "", "no.such", CANARY) == ErrorCode.NONE

        entries = await describe_by_name(peer, BROKER, "")

    assert {key: entry.value for key, entry in entries.items()} == {"log.segment.bytes": "2000000", "no.such": None}
    for entry in entries.values():
        assert entry.config_source == ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG
        assert CANARY not in [synonym.value for synonym in entry.synonyms]


async def test_nodes_own_value_overrides_the_default_for_the_node_and_its_topics():
    key = "log.segment.bytes"
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        assert await set_config(peer, BROKER, "", key, "2000000") == ErrorCode.NONE
        assert await set_config(peer, BROKER, NODE_ID, key, "3000000") == ErrorCode.NONE

        (node_entry,) = (await describe_by_name(peer, BROKER, NODE_ID, [key])).values()
        (topic_entry,) = (await describe_by_name(peer, TOPIC, "t", ["segment.bytes"])).values()

    assert list_synonyms(node_entry) == [
        (key, "3000000", ConfigSource.DYNAMIC_BROKER_CONFIG),
        (key, "2000000", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        (key, "1073741824", ConfigSource.DEFAULT_CONFIG),
    ]
    assert node_entry.read_only is False
    assert node_entry.config_type == INT_TYPE
    for entry in (node_entry, topic_entry):
        assert entry.value == "3000000"
        assert entry.config_source == ConfigSource.DYNAMIC_BROKER_CONFIG
    assert topic_entry.synonyms[0].name == key


async def test_description_has_as_many_configs_as_a_real_controllers():
    async with running_controller(topic="t", metadata_version="3.9") as peer:
        await set_config(peer, BROKER, "", "no.such", "1")

        node_result = await describe_configs(peer, BROKER, NODE_ID)
        topic_result = await describe_configs(peer, TOPIC, "t")

    # A real 4.4.0 controller lists 350 configs, and the unknown one that is set.
    assert len(node_result.configs) == 350 + 1
    assert len(topic_result.configs) == 37


@pytest.mark.parametrize(
    ("resource_type", "name", "expected_error"),
    [
        (TOPIC, "missing", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
        (BROKER, UNKNOWN_NODE_ID, ErrorCode.INVALID_REQUEST),
        pytest.param(1, NODE_ID, ErrorCode.INVALID_REQUEST, id="undefined resource type"),
    ],
)
async def test_describing_an_unknown_resource_fails(resource_type, name, expected_error):
    async with running_controller() as peer:
        result = await describe_configs(peer, resource_type, name)

    assert result.error_code == expected_error


async def test_rejected_password_is_in_neither_the_response_nor_the_log(write_constraints, caplog):
    """C8."""
    async with running_controller(config_constraints=write_constraints(PASSWORD_CONSTRAINT)) as peer:
        error_code, message = await alter_defaults(peer, ("ssl.key.password", CANARY, SET))

    assert error_code == ErrorCode.INVALID_CONFIG
    assert "[hidden]" in message
    assert CANARY not in message
    assert CANARY not in caplog.text
