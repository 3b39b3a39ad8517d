"""Loggers (8), client metrics (16) and groups (32) in 32, 33 and 44, and where values come from: as a real 4.4.0
controller answered the same requests (C4, C8, F1).
"""

from __future__ import annotations

import logging
from collections.abc import Iterator

import pytest

from kafkaproto.messages import (
    ConfigRecord,
    DescribeConfigsRequest,
    DescribeConfigsResponse,
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
)
from kafkaproto.messages.describe_configs_request import DescribeConfigsResource
from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.decisions.configs.loggers import LEVELS
from mockcontroller.metadata.configs import Resource
from mockcontroller.metadata.log import PendingBatch
from tests.unit.controller.harness import running
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    LOGGER,
    METRICS,
    SET,
    SUBTRACT,
    TOPIC,
    alter_configs,
    build_resource,
    describe_configs,
    get_configs,
    replace_configs,
)

GROUP = 32
DENIED_GROUP = 30
SELF = "3000"


@pytest.mark.parametrize(
    ("kind", "name", "value", "code"),
    [
        (METRICS, "interval.ms", "100", ErrorCode.NONE),
        (METRICS, "interval.ms", "99", ErrorCode.INVALID_REQUEST),
        (METRICS, "interval.ms", "3600001", ErrorCode.INVALID_REQUEST),
        (METRICS, "interval.ms", "abc", ErrorCode.INVALID_CONFIG),
        (METRICS, "metrics", "a,a", ErrorCode.NONE),
        (METRICS, "metrics", ",", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", " client_id = a.* ,client_id=b", ErrorCode.NONE),
        (METRICS, "match", "client_id=x=", ErrorCode.NONE),
        (METRICS, "match", "client_id=a=b", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", "client_id=[", ErrorCode.INVALID_CONFIG),
        (METRICS, "match", "foo=1", ErrorCode.INVALID_CONFIG),
        (METRICS, "no.such", "1", ErrorCode.INVALID_REQUEST),
        (GROUP, "consumer.heartbeat.interval.ms", "5000", ErrorCode.NONE),
        (GROUP, "consumer.heartbeat.interval.ms", "4999", ErrorCode.INVALID_CONFIG),
        (GROUP, "consumer.heartbeat.interval.ms", "15001", ErrorCode.INVALID_CONFIG),
        (GROUP, "share.auto.offset.reset", "by_duration:PT1H", ErrorCode.NONE),
        (GROUP, "share.auto.offset.reset", "by_duration:-PT1H", ErrorCode.INVALID_CONFIG),
        (GROUP, "streams.assignor.name", "sticky", ErrorCode.NONE),
        (GROUP, "streams.assignor.name", "x", ErrorCode.INVALID_CONFIG),
        (GROUP, "streams.rack.aware.assignment.tags", "a,a", ErrorCode.INVALID_CONFIG),
        (GROUP, "errors.deadletterqueue.topic.name", "__x", ErrorCode.INVALID_CONFIG),
        (GROUP, "no.such", "1", ErrorCode.INVALID_CONFIG),
    ],
)
async def test_values_of_groups_and_client_metrics(kind: int, name: str, value: str, code: int) -> None:
    """By both requests; what is written is what was sent."""
    async with running() as peer:
        assert await alter_configs(peer, kind, "g", (name, value, SET)) == code
        assert await replace_configs(peer, kind, "g", [(name, value)]) == code
        assert get_configs(peer, Resource(kind, "g")) == ({} if code else {name: value})
        assert await alter_configs(peer, kind, "g", (name, None, DELETE)) == ErrorCode.NONE
        assert get_configs(peer, Resource(kind, "g")) == {}


async def test_which_is_wrong_first() -> None:
    """An unknown config, then what is no value of its type, then the interval, then what clients are matched by."""
    async with running() as peer:
        for changes, code in (
            ([("interval.ms", "1"), ("match", "x")], ErrorCode.INVALID_REQUEST),
            ([("interval.ms", "1"), ("metrics", ",")], ErrorCode.INVALID_CONFIG),
            ([("interval.ms", "x"), ("no.such", "1")], ErrorCode.INVALID_REQUEST),
        ):
            assert await replace_configs(peer, METRICS, "g", changes) == code


async def test_what_is_no_list_there() -> None:
    """A controller knows the types of topics' and brokers' configs alone."""
    async with running() as peer:
        for kind, name in ((METRICS, "metrics"), (GROUP, "streams.rack.aware.assignment.tags"), (GROUP, "no.such"),
                           (METRICS, "log.cleanup.policy")):  # fmt: skip
            for operation in (APPEND, SUBTRACT):
                assert await alter_configs(peer, kind, "g", (name, "x", operation)) == ErrorCode.INVALID_CONFIG
                assert (
                    await alter_configs(peer, kind, "g", (name, "x", operation), (name, None, DELETE)) == ErrorCode.NONE
                )


async def test_values_together() -> None:
    """A topic's lags of compaction, whichever is altered; and storage that the node has not got."""
    least = "min.compaction.lag.ms"
    most = "max.compaction.lag.ms"
    async with running(topic="t") as peer:
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.max.compaction.lag.ms", "5", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", (least, "500", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", (most, "499", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", (most, "500", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", (least, "501", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", ("remote.storage.enable", "TRUE", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", ("remote.storage.enable", "false", SET)) == ErrorCode.NONE


async def test_values_that_can_not_be_together_do_not_block_others() -> None:
    """C4: with validation on, where they were there before."""
    async with running(config_validation="on", topic="t") as peer:
        wrong = {"min.compaction.lag.ms": "9", "max.compaction.lag.ms": "1", "remote.storage.enable": "true"}
        for name, value in wrong.items():
            record = ConfigRecord(resource_type=TOPIC, resource_name="t", name=name, value=value)
            await peer.controller.append(PendingBatch.data(record))
        assert await alter_configs(peer, TOPIC, "t", ("retention.ms", "5", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("min.compaction.lag.ms", "2", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", ("min.compaction.lag.ms", "1", SET)) == ErrorCode.NONE
        record = ConfigRecord(resource_type=TOPIC, resource_name="t", name="max.compaction.lag.ms", value="x")
        await peer.controller.append(PendingBatch.data(record))
        assert await alter_configs(peer, TOPIC, "t", ("min.compaction.lag.ms", "2", SET)) == ErrorCode.NONE


async def test_records_of_groups() -> None:
    """As of a topic: none where nothing changes; and there is no default of all."""
    async with running() as peer:
        for kind, name in ((METRICS, "metrics"), (GROUP, "share.isolation.level")):
            value = "read_committed"
            assert await alter_configs(peer, kind, "g", (name, value, SET)) == ErrorCode.NONE
            found = peer.records[-1]
            assert isinstance(found, ConfigRecord)
            assert found.resource_type == kind
            assert found.resource_name == "g"
            assert found.name == name
            assert found.value == value
            assert await alter_configs(peer, kind, "g", (name, value, SET)) == ErrorCode.NONE
            assert peer.records[-1] is found
            assert await alter_configs(peer, kind, "", (name, value, SET)) == ErrorCode.INVALID_REQUEST
            assert (await describe_configs(peer, kind, "")).error_code == ErrorCode.INVALID_REQUEST


async def test_describing_groups_and_client_metrics() -> None:
    async with running() as peer:
        assert await alter_configs(peer, METRICS, "s", ("metrics", " b , a,b", SET)) == ErrorCode.NONE
        found = {one.name: one for one in (await describe_configs(peer, METRICS, "s")).configs}
        shown = {one.name: (one.value, one.config_source, one.config_type, len(one.synonyms)) for one in found.values()}
        assert shown == {"interval.ms": ("300000", 5, 3, 0), "match": ("", 5, 7, 0), "metrics": ("b,a", 7, 7, 1)}
        assert (
            await alter_configs(peer, BROKER, "", ("group.consumer.assignment.interval.ms", "2000", SET))
            == ErrorCode.NONE
        )
        assert await alter_configs(peer, GROUP, "g", ("streams.num.warmup.replicas", "3", SET)) == ErrorCode.NONE
        found = {one.name: one for one in (await describe_configs(peer, GROUP, "g")).configs}
        # Of 27 six are internal, of which one is set.
        assert len(found) == 22
        assert len((await describe_configs(peer, GROUP, "h")).configs) == 21
        for name, *synonyms in (
            ("streams.num.warmup.replicas", ("streams.num.warmup.replicas", "3", 8),
             ("group.streams.num.warmup.replicas", "2", 5)),
            ("consumer.assignment.interval.ms", ("group.consumer.assignment.interval.ms", "2000", 3),
             ("group.consumer.assignment.interval.ms", "1000", 5)),
            ("share.isolation.level", ("share.isolation.level", "read_uncommitted", 5)),
            ("streams.assignor.name", ("group.streams.assignors", "sticky", 5)),
        ):  # fmt: skip
            assert [(one.name, one.value, one.source) for one in found[name].synonyms] == synonyms
            assert (found[name].value, found[name].config_source) == synonyms[0][1:]


async def test_who_may() -> None:
    """A group's are its own; of loggers and client metrics the cluster's decide."""
    async with running(authorizer=lambda principal, _: principal == "User:admin") as peer:
        for kind, name, code in (
            (GROUP, "g", DENIED_GROUP),
            (METRICS, "g", ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
            (LOGGER, SELF, ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
        ):
            assert await alter_configs(peer, kind, name, ("x", "5", SET)) == code
            assert (await describe_configs(peer, kind, name)).error_code == code


async def test_a_node_that_does_not_lead() -> None:
    """41 for each resource of the request as often as it stands there, where one would have been looked at."""
    async with running(topic="t") as peer:
        peer.controller.resign()
        for resources, codes in (
            (
                [build_resource(TOPIC, "t"), build_resource(TOPIC, "t"), build_resource(1, "x")],
                [ErrorCode.INVALID_REQUEST, ErrorCode.UNSUPPORTED_VERSION],
            ),
            (
                [build_resource(TOPIC, "t"), build_resource(LOGGER, "7"), build_resource(1, "x")],
                [ErrorCode.NOT_CONTROLLER] * 3,
            ),
            (
                [build_resource(LOGGER, SELF), build_resource(LOGGER, SELF), build_resource(1, "x")],
                [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.UNSUPPORTED_VERSION],
            ),
        ):
            request = IncrementalAlterConfigsRequest(resources=resources)
            answer = await peer.ask(IncrementalAlterConfigsResponse, request, 1)
            assert [one.error_code for one in answer.responses] == codes


@pytest.fixture
def levels() -> Iterator[None]:
    """What a test does to levels is undone."""
    names = ["mockcontroller", "mockcontroller.server"]
    before = [logging.getLogger(name).level for name in names]
    yield
    for name, level in zip(names, before, strict=True):
        logging.getLogger(name).setLevel(level)


@pytest.mark.usefixtures("levels")
async def test_loggers() -> None:
    """KIP-412: the process's own, by Kafka's names of levels; nothing of them is in the log."""
    async with running() as peer:
        before = len(peer.records)
        for level, number in LEVELS.items():
            assert await alter_configs(peer, LOGGER, SELF, ("root", level, SET)) == ErrorCode.NONE
            assert logging.getLogger("mockcontroller").level == number
            found = {one.name: one for one in (await describe_configs(peer, LOGGER, SELF)).configs}
            assert {found["root"].value, found["mockcontroller.server"].value} == {level}
            assert found["root"].config_source == 6
            assert found["root"].read_only is False
            assert found["root"].documentation == ""
        assert await alter_configs(peer, LOGGER, "+3000", ("mockcontroller.server", "WARN", SET)) == ErrorCode.NONE
        assert logging.getLogger("mockcontroller.server").level == logging.WARNING
        assert await alter_configs(peer, LOGGER, SELF, ("mockcontroller.server", None, DELETE)) == ErrorCode.NONE
        assert logging.getLogger("mockcontroller.server").level == logging.NOTSET
        assert await alter_configs(peer, LOGGER, SELF, ("root", "FATAL", SET), validate_only=True) == ErrorCode.NONE
        assert logging.getLogger("mockcontroller").level == LEVELS["TRACE"]
        assert len(peer.records) == before


@pytest.mark.usefixtures("levels")
async def test_refused_loggers() -> None:
    """The first change that can't be is named, and none is made; another request doesn't alter them at all."""
    async with running() as peer:
        await alter_configs(peer, LOGGER, SELF, ("root", "INFO", SET))
        for changes, code in (
            ([("root", CANARY, SET)], ErrorCode.INVALID_CONFIG),
            ([("root", "WARN", SET), ("no.such", "WARN", SET)], ErrorCode.INVALID_CONFIG),
            ([("no.such", "WARN", APPEND)], ErrorCode.INVALID_REQUEST),
            ([("root", "WARN", SUBTRACT)], ErrorCode.INVALID_REQUEST),
            ([("root", "WARN", 9)], ErrorCode.INVALID_REQUEST),
            ([("root", None, DELETE)], ErrorCode.INVALID_REQUEST),
            ([("root", None, SET)], ErrorCode.UNKNOWN_SERVER_ERROR),
        ):
            request = IncrementalAlterConfigsRequest(resources=[build_resource(LOGGER, SELF, *changes)])
            (one,) = (await peer.ask(IncrementalAlterConfigsResponse, request, 1)).responses
            assert one.error_code == code
            assert CANARY not in (one.error_message or "")
            assert logging.getLogger("mockcontroller").level == logging.INFO
        for name in ("", "7", " 3000", "x"):
            assert await alter_configs(peer, LOGGER, name, ("root", "WARN", SET)) == ErrorCode.INVALID_REQUEST
            assert (await describe_configs(peer, LOGGER, name)).error_code == ErrorCode.INVALID_REQUEST
        assert await replace_configs(peer, LOGGER, SELF, [("root", "WARN")]) == ErrorCode.INVALID_REQUEST


async def test_synonyms_by_another_name() -> None:
    """What stands in front of a config's own name among those that say the same is left out."""
    async with running(topic="t", metadata_version="3.9") as peer:
        found = {one.name: one for one in (await describe_configs(peer, TOPIC, "t")).configs}
        assert found["retention.ms"].value == "604800000"
        assert found["retention.ms"].synonyms == []
        assert (
            await alter_configs(peer, BROKER, "", ("log.retention.ms", " 3000 ", SET), ("log.roll.ms", "77", SET))
            == ErrorCode.NONE
        )
        assert await alter_configs(peer, BROKER, SELF, ("log.retention.ms", "2000", SET)) == ErrorCode.NONE
        wanted = {
            "log.retention.ms": [("log.retention.ms", "2000", 2), ("log.retention.ms", " 3000 ", 3),
                                 ("log.retention.hours", "168", 5)],
            "log.retention.hours": [("log.retention.hours", "168", 5)],
            "log.roll.ms": [("log.roll.ms", "77", 3), ("log.roll.hours", "168", 5)],
        }  # fmt: skip
        found = {one.name: one for one in (await describe_configs(peer, BROKER, SELF, list(wanted))).configs}
        for name, synonyms in wanted.items():
            assert [(one.name, one.value, one.source) for one in found[name].synonyms] == synonyms
        (one,) = (await describe_configs(peer, TOPIC, "t", ["retention.ms"])).configs
        assert one.value == "2000"
        assert one.config_source == 2
        assert len(one.synonyms) == 3


async def test_what_a_running_node_takes() -> None:
    """Of what is set only that counts which can be, is of its type, and is not each broker's or listener's own."""
    async with running(metadata_version="3.9") as peer:
        refused = [("node.id", "8"), ("log.cleaner.threads", "abc"), ("log.roll.hours", "7"), ("ssl.key.password", "x"),
                   ("sasl.jaas.config", "x"), ("listener.name.x.ssl.keystore.type", "JKS")]  # fmt: skip
        taken = [("no.such", "1"), ("listener.name.x.max.connections", "5"), ("log.cleaner.threads", " 3 ")]
        assert await alter_configs(peer, BROKER, "", *((name, value, SET) for name, value in refused)) == ErrorCode.NONE
        assert (await describe_configs(peer, BROKER, "")).configs == []
        assert await alter_configs(peer, BROKER, "", *((name, value, SET) for name, value in taken)) == ErrorCode.NONE
        found = {one.name: one for one in (await describe_configs(peer, BROKER, "")).configs}
        assert {name: one.value for name, one in found.items()} == {**dict(taken), "no.such": None}
        assert [found[name].read_only for name, _ in taken] == [True, True, False]
        found = {one.name: one for one in (await describe_configs(peer, BROKER, SELF)).configs}
        assert found["log.cleaner.threads"].value == "3"
        assert found["node.id"].value == SELF
        one = found["listener.name.x.max.connections"]
        assert [(it.name, it.value, it.source) for it in one.synonyms] == [
            ("listener.name.x.max.connections", "5", 3), ("max.connections", "2147483647", 5),
        ]  # fmt: skip
        assert one.config_type == 3
        assert one.is_sensitive is False
        name = "listener.name.x.ssl.key.password"
        assert await alter_configs(peer, BROKER, SELF, (name, CANARY, SET)) == ErrorCode.NONE
        (one,) = (await describe_configs(peer, BROKER, SELF, [name])).configs
        assert one.value is None
        assert one.is_sensitive is True
        assert [it.value for it in one.synonyms] == [None]


async def test_no_names_are_all() -> None:
    async with running(topic="t") as peer:
        for kind, name, count in ((TOPIC, "t", 37), (METRICS, "s", 3), (GROUP, "g", 21)):
            assert len((await describe_configs(peer, kind, name, [])).configs) == count
            assert (await describe_configs(peer, kind, name, ["no.such"])).configs == []


DOCUMENTED = """
from kafkaproto.config.definitions import ConfigType


def broker(configs):
    configs.define("acme.tier", ConfigType.STRING, "gold", documentation="Which tier.")


def topic(configs):
    configs.define("acme.colour", ConfigType.STRING, "red")
"""


async def test_documentation_is_the_users_own(tmp_path) -> None:  # type: ignore[no-untyped-def]
    """Where it is asked for, and only of what the user defined; such a config is as any other."""
    rules = tmp_path / "rules.py"
    rules.write_text(DOCUMENTED)
    async with running(config_constraints=rules, topic="t") as peer:
        assert await alter_configs(peer, BROKER, "", ("acme.tier", "silver", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("acme.colour", "blue", SET)) == ErrorCode.NONE
        for include in (True, False):
            asked = [
                DescribeConfigsResource(resource_type=kind, resource_name=name, configuration_keys=keys)
                for kind, name, keys in ((BROKER, SELF, ["acme.tier", "node.id"]), (TOPIC, "t", ["acme.colour"]))
            ]
            request = DescribeConfigsRequest(resources=asked, include_documentation=include)
            of_broker, of_topic = (await peer.ask(DescribeConfigsResponse, request, 4)).results
            shown = [(one.name, one.value, one.documentation, one.read_only) for one in of_broker.configs]
            assert shown == [
                ("acme.tier", "silver", "Which tier." if include else None, False), ("node.id", SELF, None, True),
            ]  # fmt: skip
            assert [(one.value, one.config_source, one.documentation) for one in of_topic.configs] == [
                ("blue", 1, None)
            ]
