"""Tests the routing, output and exit codes of ``kafka-configs`` against scripted nodes (C8).

``tests/interop`` compares the output with that of Kafka's own tool.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from kafkaproto.constants import ConfigOperation, ConfigResourceType, ConfigSource
from kafkaproto.messages import (
    IncrementalAlterConfigsRequest,
    ListConfigResourcesResponse,
    ListGroupsResponse,
)
from kafkaproto.messages.describe_configs_response import (
    DescribeConfigsResourceResult,
    DescribeConfigsSynonym,
)
from kafkaproto.messages.list_config_resources_response import ConfigResource
from kafkaproto.messages.list_groups_response import ListedGroup
from kafkaproto.protocol.api_keys import ApiKey
from kafkaproto.protocol.error_codes import ErrorCode
from kafkaproto.tools.kafka.config_changes import parse_added
from kafkaproto.tools.kafka.kafka_configs import main
from kafkaproto.tools.runner import ToolError
from tests.unit.client.scripted import ScriptedNode
from tests.unit.tools import in_process
from tests.unit.tools.kafka import scripted_configs
from tests.unit.tools.kafka.scripted_configs import Cluster, build_alter_response, make_describe_handler

nodes = scripted_configs.nodes

CANARY = "canary-7b1f"
SET = ConfigOperation.SET
DELETE = ConfigOperation.DELETE


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


def build_config(
    name: str, value: str | None, source: int, *, sensitive: bool = False
) -> DescribeConfigsResourceResult:
    synonyms = [] if value is None else [DescribeConfigsSynonym(name=name, value=value, source=source)]
    return DescribeConfigsResourceResult(
        name=name, value=value, config_source=source, is_sensitive=sensitive, synonyms=synonyms
    )


def list_changes(node: ScriptedNode) -> list[tuple[int, str, list[tuple[str, int, str | None]]]]:
    """Return the type, name and operations of each resource that the node was asked to alter."""
    changes = []
    for request in node.received:
        if isinstance(request.body, IncrementalAlterConfigsRequest):
            for resource in request.body.resources:
                operations = [(config.name, config.config_operation, config.value) for config in resource.configs]
                changes.append((resource.resource_type, resource.resource_name, operations))
    return changes


@pytest.mark.parametrize(
    ("options", "resource_type", "name", "line"),
    [
        (
            "--entity-type brokers --entity-name 2",
            ConfigResourceType.BROKER,
            "2",
            "Completed updating config for broker 2.",
        ),
        ("--broker 2", ConfigResourceType.BROKER, "2", "Completed updating config for broker 2."),
        (
            "--entity-type brokers --entity-default",
            ConfigResourceType.BROKER,
            "",
            "Completed updating default config for brokers in the cluster.",
        ),
        (
            "--broker-defaults",
            ConfigResourceType.BROKER,
            "",
            "Completed updating default config for brokers in the cluster.",
        ),
        (
            "--entity-type topics --entity-name t",
            ConfigResourceType.TOPIC,
            "t",
            "Completed updating config for topic t.",
        ),
        ("--topic t", ConfigResourceType.TOPIC, "t", "Completed updating config for topic t."),
        (
            "--entity-type groups --entity-name g",
            ConfigResourceType.GROUP,
            "g",
            "Completed updating config for group g.",
        ),
        ("--group g", ConfigResourceType.GROUP, "g", "Completed updating config for group g."),
        (
            "--entity-type client-metrics --entity-name s",
            ConfigResourceType.CLIENT_METRICS,
            "s",
            "Completed updating config for client-metric s.",
        ),
        (
            "--client-metrics s",
            ConfigResourceType.CLIENT_METRICS,
            "s",
            "Completed updating config for client-metric s.",
        ),
        (
            "--broker-logger 3000",
            ConfigResourceType.BROKER_LOGGER,
            "3000",
            "Completed updating config for broker-logger 3000.",
        ),
    ],
)
def test_every_entity_is_altered_at_the_active_controller(
    nodes: Cluster, options: str, resource_type: int, name: str, line: str
) -> None:
    change = ("--alter", "--add-config", "a=1,b=[x,y],c=", "--delete-config", "d, e")
    assert run(*nodes.at_controller, *options.split(), *change) == (0, f"{line}\n", "")
    expected = [("a", SET, "1"), ("b", SET, "x,y"), ("c", SET, ""), ("d", DELETE, None), ("e", DELETE, None)]
    assert list_changes(nodes.controller) == [(resource_type, name, expected)]


def test_broker_configs_are_altered_at_that_broker(nodes: Cluster) -> None:
    """The broker has to validate them."""
    assert run(*nodes.at_broker, "--broker", "2", "--alter", "--add-config", "a=1").code == 0
    assert list_changes(nodes.first_broker) == []
    assert list_changes(nodes.second_broker) == [(ConfigResourceType.BROKER, "2", [("a", SET, "1")])]


def test_broker_defaults_are_altered_at_the_bootstrap_broker(nodes: Cluster) -> None:
    assert run(*nodes.at_broker, "--broker-defaults", "--alter", "--add-config", "a=1").code == 0
    assert list_changes(nodes.first_broker) == [(ConfigResourceType.BROKER, "", [("a", SET, "1")])]


def test_configs_are_added_from_a_file(nodes: Cluster, tmp_path: Path) -> None:
    file = tmp_path / "add.properties"
    file.write_text("a = 1\nb=[x],y\n")
    code, _, err = run(*nodes.at_controller, "--broker-defaults", "--alter", "--add-config-file", str(file))
    assert code == 0
    assert err == ""
    assert list_changes(nodes.controller) == [(ConfigResourceType.BROKER, "", [("a", SET, "1"), ("b", SET, "[x],y")])]


def test_rejection_shows_the_servers_reason_but_no_value(nodes: Cluster) -> None:
    """Kafka's own tool repeats the values from the command line (C8)."""
    nodes.controller.handlers[ApiKey.INCREMENTAL_ALTER_CONFIGS] = build_alter_response(
        ErrorCode.INVALID_CONFIG, "ssl.key.password=[hidden]: too long"
    )
    code, out, err = run(
        *nodes.at_controller, "--broker-defaults", "--alter", "--add-config", f"ssl.key.password={CANARY}"
    )
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert "INVALID_CONFIG (40)" in err
    assert "too long" in err
    assert CANARY not in err


def test_added_configs_are_split_at_commas_outside_brackets() -> None:
    assert parse_added("a=1") == {"a": "1"}
    assert parse_added(" a = 1 , b=[x,y],c=z=w,d=") == {"a": "1", "b": "x,y", "c": "z=w", "d": ""}


@pytest.mark.parametrize("text", ["a", "a=1,b", "=1", f"a=1,{CANARY}"])
def test_malformed_added_configs_are_rejected_without_repeating_them(nodes: Cluster, text: str) -> None:
    with pytest.raises(ToolError) as raised:
        parse_added(text)
    assert CANARY not in str(raised.value)
    code, out, err = run(*nodes.at_controller, "--broker-defaults", "--alter", "--add-config", text)
    assert code == 1
    assert out == ""
    assert CANARY not in err
    assert nodes.controller.received == []


def test_describe_broker_lists_dynamic_or_all_configs_by_name(nodes: Cluster) -> None:
    nodes.second_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("num.io.threads", "8", ConfigSource.DEFAULT_CONFIG),
        build_config("log.cleaner.threads", "2", ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("background.threads", "3", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        build_config("ssl.key.password", None, ConfigSource.STATIC_BROKER_CONFIG, sensitive=True),
    )
    dynamic_line = "  log.cleaner.threads=2 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:log.cleaner.threads=2}"
    code, out, err = run(*nodes.at_broker, "--broker", "2", "--describe")
    assert code == 0
    assert out.splitlines() == ["Dynamic configs for broker 2 are:", dynamic_line]
    assert err == ""
    code, out, _ = run(*nodes.at_broker, "--broker", "2", "--describe", "--all")
    assert out.splitlines() == [
        "All configs for broker 2 are:",
        "  background.threads=3 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:background.threads=3}",
        dynamic_line,
        "  num.io.threads=8 sensitive=false synonyms={DEFAULT_CONFIG:num.io.threads=8}",
        "  ssl.key.password=null sensitive=true synonyms={}",
    ]


def test_describe_brokers_lists_each_broker_and_then_the_default(nodes: Cluster) -> None:
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("background.threads", "3", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG)
    )
    code, out, _ = run(*nodes.at_broker, "--entity-type", "brokers", "--describe")
    assert code == 0
    assert out.splitlines() == [
        "Dynamic configs for broker 1 are:",
        "Dynamic configs for broker 2 are:",
        "Default configs for brokers in the cluster are:",
        "  background.threads=3 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:background.threads=3}",
    ]


def test_describe_topics_lists_overrides_with_their_synonyms(nodes: Cluster) -> None:
    entry = build_config("retention.ms", "5", ConfigSource.DYNAMIC_TOPIC_CONFIG)
    entry.synonyms.append(
        DescribeConfigsSynonym(name="log.retention.ms", value="7", source=ConfigSource.STATIC_BROKER_CONFIG)
    )
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        entry, build_config("cleanup.policy", "delete", ConfigSource.DEFAULT_CONFIG)
    )
    dynamic_line = (
        "  retention.ms=5 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=5, "
        "STATIC_BROKER_CONFIG:log.retention.ms=7}"
    )
    code, out, _ = run(*nodes.at_broker, "--entity-type", "topics", "--describe")
    titles = [f"Dynamic configs for topic {name} are:" for name in "ab"]
    assert code == 0
    assert out.splitlines() == [titles[0], dynamic_line, titles[1], dynamic_line]


@pytest.mark.parametrize(("option", "noun"), [("--topic", "topic"), ("--broker", "broker")])
def test_describing_an_unknown_entity_succeeds_as_in_kafka(nodes: Cluster, option: str, noun: str) -> None:
    line = f"The {noun} '99' doesn't exist and doesn't have dynamic config.\n"
    assert run(*nodes.at_broker, option, "99", "--describe") == (0, line, "")


def test_controller_describes_itself(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_controller, "--broker", "3000", "--describe")
    assert code == 0
    assert out == "Dynamic configs for broker 3000 are:\n"


def test_controller_reports_a_broker_as_unknown(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_controller, "--broker", "1", "--describe")
    assert code == 0
    assert out == "The broker '1' doesn't exist and doesn't have dynamic config.\n"


@pytest.mark.parametrize("entity_type", ["topics", "groups", "client-metrics"])
def test_controller_cannot_list_entities(nodes: Cluster, entity_type: str) -> None:
    code, out, err = run(*nodes.at_controller, "--entity-type", entity_type, "--describe")
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert f"can't list {entity_type}" in err


def test_controller_describes_all_configs_of_a_named_topic(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_controller, "--topic", "a", "--describe", "--all")
    assert code == 0
    assert out == "All configs for topic a are:\n"


def test_loggers_are_altered_at_their_own_node(nodes: Cluster) -> None:
    assert run(*nodes.at_broker, "--alter", "--broker-logger", "2", "--add-config", "root=WARN").code == 0
    assert list_changes(nodes.second_broker) == [(ConfigResourceType.BROKER_LOGGER, "2", [("root", SET, "WARN")])]


def test_c8_described_loggers_show_only_values_that_are_log_levels(nodes: Cluster) -> None:
    nodes.second_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("root", "WARN", ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG),
        build_config("x", CANARY, ConfigSource.DYNAMIC_BROKER_LOGGER_CONFIG),
    )
    code, out, _ = run(*nodes.at_broker, "--describe", "--broker-logger", "2")
    assert code == 0
    assert out.splitlines()[:2] == [
        "Dynamic configs for broker-logger 2 are:",
        "  root=WARN sensitive=false synonyms={DYNAMIC_BROKER_LOGGER_CONFIG:root=WARN}",
    ]
    assert CANARY not in out


@pytest.fixture
def _listed_resources(nodes: Cluster) -> None:
    """The resources x and y have configs, and the brokers coordinate the groups z and x."""
    resources = [ConfigResource(resource_name=name, resource_type=0) for name in ("y", "x")]
    for node, group in ((nodes.first_broker, "z"), (nodes.second_broker, "x")):
        node.handlers[ApiKey.LIST_CONFIG_RESOURCES] = ListConfigResourcesResponse(config_resources=resources)
        node.handlers[ApiKey.LIST_GROUPS] = ListGroupsResponse(groups=[ListedGroup(group_id=group)])


@pytest.mark.usefixtures("_listed_resources")
def test_describe_groups_lists_configured_and_coordinated_groups(nodes: Cluster) -> None:
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("share.isolation.level", "read_committed", ConfigSource.DYNAMIC_GROUP_CONFIG)
    )
    code, out, _ = run(*nodes.at_broker, "--describe", "--entity-type", "groups")
    setting = "share.isolation.level=read_committed"
    lines = []
    for name in "xyz":
        lines.append(f"Dynamic configs for group {name} are:")
        lines.append(f"  {setting} sensitive=false synonyms={{DYNAMIC_GROUP_CONFIG:{setting}}}")
    assert code == 0
    assert out.splitlines() == lines


@pytest.mark.usefixtures("_listed_resources")
def test_describe_client_metrics_shows_a_subscription(nodes: Cluster) -> None:
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("metrics", "a,b", ConfigSource.DYNAMIC_CLIENT_METRICS_CONFIG)
    )
    code, out, _ = run(*nodes.at_broker, "--describe", "--client-metrics", "y")
    assert code == 0
    assert "  metrics=a,b sensitive=false" in out


@pytest.mark.usefixtures("_listed_resources")
@pytest.mark.parametrize(("option", "noun"), [("--group", "group"), ("--client-metrics", "client-metric")])
def test_unlisted_group_or_subscription_is_described_only_with_all(nodes: Cluster, option: str, noun: str) -> None:
    line = f"The {noun} 'no' doesn't exist and doesn't have dynamic config.\n"
    assert run(*nodes.at_broker, "--describe", option, "no") == (0, line, "")
    assert run(*nodes.at_broker, "--describe", option, "no", "--all").out.startswith(f"All configs for {noun} no")


@pytest.mark.parametrize("option", ["--group", "--client-metrics"])
def test_describing_a_group_or_subscription_requires_a_broker(nodes: Cluster, option: str) -> None:
    code, _, err = run(*nodes.at_controller, "--describe", option, "no")
    assert code == 1
    assert "use --bootstrap-server" in err


def test_describe_works_at_brokers_that_list_only_subscriptions(nodes: Cluster) -> None:
    """ListConfigResources 0 was ListClientMetricsResources."""
    nodes.first_broker.apis = {**nodes.first_broker.apis, ApiKey.LIST_CONFIG_RESOURCES: (0, 0)}
    nodes.first_broker.handlers[ApiKey.LIST_CONFIG_RESOURCES] = ListConfigResourcesResponse(
        config_resources=[ConfigResource(resource_name="s")]
    )
    code, out, _ = run(*nodes.at_broker, "--describe", "--entity-type", "client-metrics")
    assert code == 0
    assert out == "Dynamic configs for client-metric s are:\n"
    assert run(*nodes.at_broker, "--describe", "--group", "g") == (0, "Dynamic configs for group g are:\n", "")


def test_all_configs_of_an_unlisted_broker_is_a_failure(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_broker, "--describe", "--broker", "77", "--all")
    assert code == 1
    assert out == ""


def test_c8_secrets_that_a_server_returns_are_hidden(nodes: Cluster) -> None:
    """This covers unknown configs, those that either side considers sensitive, and their synonyms."""
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("ssl.key.password", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("acme.x", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("log.dirs", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG, sensitive=True),
        build_config("listener.name.x.ssl.key.password", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
    )
    code, out, err = run(*nodes.at_broker, "--broker", "1", "--describe")
    assert code == 0
    assert err == ""
    assert CANARY not in out
    assert out.count("=[hidden]") == 8


def test_rejected_describe_reports_the_error(nodes: Cluster) -> None:
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        error=ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    )
    code, _, err = run(*nodes.at_broker, "--broker", "1", "--describe")
    assert code == 1
    assert "CLUSTER_AUTHORIZATION_FAILED" in err


@pytest.mark.parametrize(
    "arguments",
    [
        "",
        "--describe",
        "--alter",
        "--alter --describe --broker 1",
        "--alter --broker 1",
        "--alter --entity-type brokers --add-config a=b",
        "--alter --entity-type brokers --add-config a=b --add-config-file f --broker-defaults",
        "--alter --broker 1 --add-config a=b --add-config-file f",
        "--alter --broker 1 --add-config a=b --add-config c=d",
        "--describe --broker 1 --add-config a=b",
        "--describe --broker x",
        "--describe --broker 2147483648",
        "--describe --entity-type brokers --entity-name x",
        "--alter --entity-type brokers --entity-name 1 --entity-default --add-config a=b",
        "--describe --entity-type topics --entity-default",
        "--describe --entity-type users",
        "--describe --entity-type ips --entity-name 1.2.3.4",
        "--describe --entity-type broker-loggers",
        "--alter --entity-type broker-loggers --entity-default --add-config root=WARN",
        "--alter --broker-logger x --add-config root=WARN",
        "--alter --entity-type groups --entity-default --add-config a=b",
        "--alter --entity-type groups --add-config a=b",
        "--describe --group g --client-metrics s",
        "--describe --broker 1 --topic t",
        "--describe --broker 1 --entity-type brokers",
    ],
)
def test_usage_error_exits_with_1(arguments: str) -> None:
    code, out, err = run("--bootstrap-controller", "127.0.0.1:1", *arguments.split())
    assert code == 1
    assert out == ""
    assert err.startswith("usage: kafka-configs")


def test_help_exits_with_1_as_in_kafka() -> None:
    assert run("--help").code == 1


def test_exactly_one_bootstrap_option_is_required() -> None:
    assert run("--describe", "--broker", "1").code == 1
    both_options = ("--bootstrap-server", "h:1", "--bootstrap-controller", "h:1")
    assert run(*both_options, "--describe", "--broker", "1").code == 1
