"""``kafka-configs --describe`` lists the configs of each entity, and hides secrets (C8 in docs/dev/requirements.md).

``nodes`` scripts controller 3000 and the brokers 1 and 2, with the topics a and b and no configs. ``at_broker``
bootstraps from broker 1. ``tests/client/interop`` compares the output with that of Kafka's own tool.
"""

from __future__ import annotations

import pytest

from kafkaproto.common.constants import ConfigSource
from kafkaproto.messages import (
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
from kafkaproto.tools.kafka.kafka_configs import main
from tests.support.client import scripted_configs
from tests.support.client.scripted_configs import Cluster, make_describe_handler
from tests.support.commands import in_process

nodes = scripted_configs.nodes

CANARY = "canary-7b1f"
"""A secret that must appear in no output."""


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


def build_config(
    name: str, value: str | None, source: int, *, sensitive: bool = False
) -> DescribeConfigsResourceResult:
    synonyms = [] if value is None else [DescribeConfigsSynonym(name=name, value=value, source=source)]
    return DescribeConfigsResourceResult(
        name=name, value=value, config_source=source, is_sensitive=sensitive, synonyms=synonyms
    )


@pytest.fixture
def _configs_from_each_source(nodes: Cluster) -> None:
    nodes.second_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        build_config("num.io.threads", "8", ConfigSource.DEFAULT_CONFIG),
        build_config("log.cleaner.threads", "2", ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("background.threads", "3", ConfigSource.DYNAMIC_DEFAULT_BROKER_CONFIG),
        build_config("ssl.key.password", None, ConfigSource.STATIC_BROKER_CONFIG, sensitive=True),
    )


@pytest.mark.usefixtures("_configs_from_each_source")
def test_describe_broker_lists_only_its_dynamic_configs(nodes: Cluster) -> None:
    dynamic_line = "  log.cleaner.threads=2 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:log.cleaner.threads=2}"
    code, out, err = run(*nodes.at_broker, "--broker", "2", "--describe")
    assert code == 0
    assert out.splitlines() == ["Dynamic configs for broker 2 are:", dynamic_line]
    assert err == ""


@pytest.mark.usefixtures("_configs_from_each_source")
def test_describe_all_lists_the_configs_of_every_source_by_name(nodes: Cluster) -> None:
    out = run(*nodes.at_broker, "--broker", "2", "--describe", "--all").out
    assert out.splitlines() == [
        "All configs for broker 2 are:",
        "  background.threads=3 sensitive=false synonyms={DYNAMIC_DEFAULT_BROKER_CONFIG:background.threads=3}",
        "  log.cleaner.threads=2 sensitive=false synonyms={DYNAMIC_BROKER_CONFIG:log.cleaner.threads=2}",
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
    assert code == 0
    assert out.splitlines() == [
        "Dynamic configs for topic a are:",
        dynamic_line,
        "Dynamic configs for topic b are:",
        dynamic_line,
    ]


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


def test_all_topics_are_described_in_one_request(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_broker, "--entity-type", "topics", "--describe")
    assert code == 0
    assert out.splitlines() == ["Dynamic configs for topic a are:", "Dynamic configs for topic b are:"]
    assert nodes.first_broker.keys().count(ApiKey.DESCRIBE_CONFIGS) == 1


def test_controller_describes_all_configs_of_a_named_topic(nodes: Cluster) -> None:
    code, out, _ = run(*nodes.at_controller, "--topic", "a", "--describe", "--all")
    assert code == 0
    assert out == "All configs for topic a are:\n"


def test_described_loggers_show_only_values_that_are_log_levels(nodes: Cluster) -> None:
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
    # The resource type is 0 (unknown), since one response serves both groups and subscriptions.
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
    for name in ("x", "y", "z"):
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
    """Version 0 of ListConfigResources was called ListClientMetricsResources, and cannot list groups."""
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


def test_secrets_that_a_server_returns_are_hidden(nodes: Cluster) -> None:
    """This covers unknown configs, those that either side considers sensitive, and their synonyms."""
    secrets = (
        build_config("ssl.key.password", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("acme.x", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
        build_config("log.dirs", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG, sensitive=True),
        build_config("listener.name.x.ssl.key.password", CANARY, ConfigSource.DYNAMIC_BROKER_CONFIG),
    )
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(*secrets)
    code, out, err = run(*nodes.at_broker, "--broker", "1", "--describe")
    assert code == 0
    assert err == ""
    assert CANARY not in out
    assert out.count("=[hidden]") == 2 * len(secrets), "each config has a value and one synonym"


def test_rejected_describe_reports_the_error(nodes: Cluster) -> None:
    nodes.first_broker.handlers[ApiKey.DESCRIBE_CONFIGS] = make_describe_handler(
        error=ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    )
    code, _, err = run(*nodes.at_broker, "--broker", "1", "--describe")
    assert code == 1
    assert "CLUSTER_AUTHORIZATION_FAILED" in err
