"""Tests ``describe_configs`` with a list of resources, and ``alter_configs`` with a mapping.

``mock`` has the combined nodes 1 to 3, of which 1 is the active controller, and the topics "a" and "b". ``admin``
bootstraps from broker 1 and does not retry.
"""

import pytest

from kafkaproto.client import (
    AdminError,
    ClientConfig,
    ConfigChange,
    ConfigError,
    ConfigResourceType,
    ConnectionLostError,
    NodeUnreachableError,
    Resource,
)
from kafkaproto.client.blocking import AdminClient
from kafkaproto.common.constants import MIN_INSYNC_REPLICAS, RECORDS_MAX
from kafkaproto.schema.secrets import HIDDEN
from mockcontroller import running_cluster
from tests.client.admin.combined_node import with_error_names

DESCRIBE = "DescribeConfigs"
ALTER = "IncrementalAlterConfigs"
TOPIC_A = Resource(ConfigResourceType.TOPIC, "a")
BROKER_1 = Resource(ConfigResourceType.BROKER, "1")
BROKER_2 = Resource(ConfigResourceType.BROKER, "2")
LOGGERS_2 = Resource(ConfigResourceType.BROKER_LOGGER, "2")
DEFAULTS = Resource(ConfigResourceType.BROKER, "")
RETENTION = {"retention.ms": 5}
THREADS = {"log.cleaner.threads": 2}
TEN_RECORDS = {
    "delete.retention.ms": 1,
    "file.delete.delay.ms": 1,
    "flush.messages": 1,
    "flush.ms": 1,
    "index.interval.bytes": 1,
    "max.message.bytes": 1,
    "retention.bytes": 1,
    "segment.ms": 1,
    "segment.jitter.ms": 1,
    "retention.ms": 5,
}
TEN_RECORDS_WITH_MIN_ISR = dict(list(TEN_RECORDS.items())[2:]) | {MIN_INSYNC_REPLICAS: 2}
"""These nine changes also write a record that clears the eligible leader replicas."""


@pytest.fixture
def mock():
    with running_cluster(nodes="1=4.4,2=4.4,3=4.4", broker_listen="127.0.0.1:0", topic=["a", "b"]) as mock:
        yield mock


def connect(mock, retries=0):
    config = ClientConfig(retries=retries, retry_backoff_ms=0)
    return AdminClient(bootstrap_servers=mock.node(1).bootstrap_server, config=config)


@pytest.fixture
def admin(mock):
    with connect(mock) as admin:
        yield admin


def list_requests(mock, api, listener="broker"):
    """Return the node and the resource names of each request of the API, sorted."""
    return sorted(
        (request.node_id, [resource.resource_name for resource in request.body.resources])
        for request in mock.received
        if request.api == api and request.listener == listener
    )


def find_value(entries, name):
    (value,) = [entry.value for entry in entries if entry.name == name]
    return value


def test_each_resource_is_described_at_its_node_under_the_given_key(mock, admin):
    resources = [BROKER_2, "b", "missing", LOGGERS_2, TOPIC_A, DEFAULTS]
    results = admin.describe_configs(resources)
    assert list(results) == resources
    assert list_requests(mock, DESCRIBE) == [(1, ["b", "missing", "a", ""]), (2, ["2", "2"])]

    assert results["missing"].name == "UNKNOWN_TOPIC_OR_PARTITION"
    assert find_value(results[BROKER_2], "node.id") == "2"
    for resource in ("b", LOGGERS_2, TOPIC_A, DEFAULTS):
        assert results[resource] == admin.describe_configs(resource)


def test_each_resource_is_altered_at_its_node_and_has_its_own_error(mock, admin):
    changes = {
        BROKER_2: THREADS,
        "b": {"retention.ms": "soon"},
        TOPIC_A: [ConfigChange("retention.ms", "5")],
        "missing": RETENTION,
    }
    errors = with_error_names(admin.alter_configs(changes))
    assert list(errors) == list(changes)
    assert list(errors.values()) == [None, "INVALID_CONFIG", None, "UNKNOWN_TOPIC_OR_PARTITION"]
    assert list_requests(mock, ALTER) == [(1, ["b", "a", "missing"]), (2, ["2"])]
    assert find_value(admin.describe_configs("a"), "retention.ms") == "5"


def test_active_controller_alters_all_but_the_loggers_of_another_node(mock):
    changes = {"a": RETENTION, BROKER_1: THREADS, BROKER_2: THREADS, LOGGERS_2: {"root": "WARN"}}
    with AdminClient(bootstrap_controllers=mock.bootstrap) as admin:
        assert admin.alter_configs(changes) == dict.fromkeys(changes)
    assert list_requests(mock, ALTER, "controller") == [(1, ["a", "1", "2"]), (2, ["2"])]


def test_repeated_resource_is_read_once_and_returned_under_each_key(mock, admin):
    results = admin.describe_configs(resource for resource in ("a", TOPIC_A, "a"))
    assert list(results) == ["a", TOPIC_A]
    assert results["a"] == results[TOPIC_A]
    assert list_requests(mock, DESCRIBE) == [(1, ["a"])]


def test_empty_input_sends_nothing(mock, admin):
    mock.received.clear()
    assert admin.describe_configs([]) == {}
    assert admin.alter_configs({}) == {}
    assert [request for request in mock.received if request.listener == "broker"] == []


def test_list_of_one_resource_returns_the_error_that_the_single_form_raises(admin):
    assert with_error_names(admin.describe_configs(["missing"])) == {"missing": "UNKNOWN_TOPIC_OR_PARTITION"}
    assert with_error_names(admin.alter_configs({"missing": RETENTION})) == {"missing": "UNKNOWN_TOPIC_OR_PARTITION"}
    with pytest.raises(AdminError, match="UNKNOWN_TOPIC_OR_PARTITION"):
        admin.describe_configs("missing")
    with pytest.raises(AdminError, match="UNKNOWN_TOPIC_OR_PARTITION"):
        admin.alter_configs("missing", RETENTION)


@pytest.mark.parametrize(("count", "sizes"), [(1000, [1000]), (1001, [1, 1000])])
def test_read_is_split_at_1000_resources(mock, admin, count, sizes):
    topics = [f"topic-{number}" for number in range(count)]
    assert list(admin.describe_configs(topics)) == topics
    assert sorted(len(names) for _, names in list_requests(mock, DESCRIBE)) == sizes


@pytest.mark.extended
@pytest.mark.parametrize("ten_records", [TEN_RECORDS, TEN_RECORDS_WITH_MIN_ISR], ids=["plain", "min ISR"])
@pytest.mark.parametrize(("extra", "sizes"), [({}, [1000]), ({"a": RETENTION}, [1, 1000])], ids=["at", "above"])
def test_write_is_split_only_above_the_limit_on_records(mock, admin, ten_records, extra, sizes):
    topics = [f"topic-{number}" for number in range(RECORDS_MAX // 10)]
    admin.create_topics(topics)
    changes = dict.fromkeys(topics, ten_records) | extra
    assert admin.alter_configs(changes) == dict.fromkeys(changes)
    assert sorted(len(names) for _, names in list_requests(mock, ALTER)) == sizes


def test_node_that_is_down_fails_only_its_own_resources(mock, admin):
    mock.kill(2)
    descriptions = admin.describe_configs(["a", BROKER_2])
    errors = admin.alter_configs({"a": RETENTION, BROKER_2: THREADS})
    assert find_value(descriptions["a"], "cleanup.policy") == "delete"
    assert errors["a"] is None
    for error in (descriptions[BROKER_2], errors[BROKER_2]):
        assert isinstance(error, NodeUnreachableError)
        assert not error.outcome_unknown


def test_lost_response_leaves_only_the_outcomes_of_its_node_unknown(mock, admin):
    mock.fault(ALTER, node=2, drop="after")
    errors = admin.alter_configs({"a": RETENTION, BROKER_2: THREADS})
    assert errors["a"] is None
    assert isinstance(errors[BROKER_2], ConnectionLostError)
    assert errors[BROKER_2].outcome_unknown


def test_lost_request_is_repeated_only_at_its_node(mock):
    mock.fault(ALTER, node=2, drop="before")
    with connect(mock, retries=1) as admin:
        assert admin.alter_configs({"a": RETENTION, BROKER_2: THREADS}) == {"a": None, BROKER_2: None}
    assert list_requests(mock, ALTER) == [(1, ["a"]), (2, ["2"]), (2, ["2"])]


def test_call_without_any_result_raises_the_error_whose_outcome_is_unknown(mock, admin):
    mock.kill(2)
    mock.fault(ALTER, node=1, drop="after")
    with pytest.raises(ConnectionLostError) as caught:
        admin.alter_configs({BROKER_2: THREADS, "a": RETENTION})
    assert caught.value.outcome_unknown


def test_error_of_the_whole_request_hides_the_secret_of_any_resource(mock, admin):
    mock.fault(ALTER, error="POLICY_VIOLATION", message="5 and wonderland are rejected")
    errors = admin.alter_configs({"a": RETENTION, "b": {"plugin.key": "wonderland"}})
    assert [error.server_message for error in errors.values()] == [f"5 and {HIDDEN} are rejected"] * 2


def test_validation_reports_errors_and_changes_nothing(admin):
    before = admin.describe_configs("a")
    errors = admin.alter_configs({"a": RETENTION, "b": {"retention.ms": "soon"}}, validate_only=True)
    assert with_error_names(errors) == {"a": None, "b": "INVALID_CONFIG"}
    assert admin.describe_configs("a") == before


def test_lost_validation_has_no_unknown_outcome(mock, admin):
    mock.fault(ALTER, drop="after")
    with pytest.raises(ConnectionLostError) as caught:
        admin.alter_configs({"a": RETENTION}, validate_only=True)
    assert not caught.value.outcome_unknown


@pytest.mark.parametrize(
    ("call", "arguments", "error_type", "text"),
    [
        ("describe_configs", [["a", 1]], TypeError, "resource"),
        ("describe_configs", [["a", Resource(ConfigResourceType.BROKER, "one")]], ConfigError, "is its id, not 'one'"),
        ("alter_configs", [{"a": RETENTION, TOPIC_A: RETENTION}], ConfigError, "both by its name and as a Resource"),
        ("alter_configs", [{"a": RETENTION}, RETENTION], TypeError, "changes: expected None"),
        ("alter_configs", ["a"], TypeError, "changes: expected the changes"),
        ("alter_configs", [RETENTION], TypeError, "resource"),
        ("alter_configs", [{"a": "retention.ms=5"}], TypeError, "resource"),
        ("alter_configs", [{"a": {"retention.ms": object()}}], TypeError, "resource"),
        ("alter_configs", [{"a": None}], TypeError, "resource"),
        ("alter_configs", [["a", "b"], RETENTION], TypeError, "resource"),
    ],
)
def test_invalid_argument_is_rejected_before_any_request(mock, admin, call, arguments, error_type, text):
    with pytest.raises(error_type, match=text):
        getattr(admin, call)(*arguments)
    assert list_requests(mock, DESCRIBE) + list_requests(mock, ALTER) == []
