"""IncrementalAlterConfigs (44), AlterConfigs (33), DescribeConfigs (32): codes, records and values (C4, C8).

The codes with validation off are those of a real 4.4.0 controller that was sent the same requests.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import trio

from kafkaproto.protocol.error_codes import ErrorCode
from mockcontroller.metadata.configs import Resource
from tests.unit.controller.harness import running
from tests.unit.handlers.config_requests import (
    APPEND,
    BROKER,
    CANARY,
    DELETE,
    METRICS,
    SET,
    SUBTRACT,
    TOPIC,
    alter_configs,
    alter_resources,
    build_resource,
    describe_configs,
    get_configs,
    replace_configs,
)

RULES = """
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


@pytest.fixture
def rules(tmp_path: Path) -> Path:
    file = tmp_path / "rules.toml"
    file.write_text(RULES)
    return file


async def test_all_operations() -> None:
    """C4: set, delete, append, subtract; lists as Java makes them, what is in them already only once."""
    async with running(metadata_version="3.9") as peer:
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.threads", "abc", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, BROKER, "", ("log.cleanup.policy", "compact", APPEND)) == ErrorCode.NONE
        assert get_configs(peer) == {"log.cleaner.threads": "abc", "log.cleanup.policy": "delete,compact"}
        assert (
            await alter_configs(peer, BROKER, "", ("log.cleanup.policy", "compact,compact", APPEND)) == ErrorCode.NONE
        )
        assert await alter_configs(peer, BROKER, "", ("log.cleanup.policy", "delete,", SUBTRACT)) == ErrorCode.NONE
        assert get_configs(peer)["log.cleanup.policy"] == "compact"
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.threads", "9", DELETE)) == ErrorCode.NONE
        assert await alter_configs(peer, BROKER, "", ("log.cleanup.policy", "compact", SUBTRACT)) == ErrorCode.NONE
        assert get_configs(peer) == {"log.cleanup.policy": ""}
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.threads", "2", APPEND)) == ErrorCode.INVALID_CONFIG
        # As on a real controller: null takes away, the last of a name counts.
        assert await alter_configs(peer, BROKER, "", ("log.cleanup.policy", None, SET)) == ErrorCode.NONE
        assert get_configs(peer) == {}
        assert await alter_configs(peer, BROKER, "", ("no.such", "1", SET), ("no.such", "2", SET)) == ErrorCode.NONE
        assert get_configs(peer) == {"no.such": "2"}
        for operation, value in ((APPEND, None), (9, "x"), (-1, "x")):
            assert (
                await alter_configs(peer, BROKER, "", ("log.cleanup.policy", value, operation))
                == ErrorCode.UNKNOWN_SERVER_ERROR
            )


async def test_refusals() -> None:
    """Codes of a real 4.4.0 controller, one for each resource; the others are written all the same."""
    async with running(topic="t") as peer:
        change = ("log.cleaner.threads", "2", SET)
        for kind, name, code in (
            (BROKER, "x", ErrorCode.INVALID_REQUEST),
            (BROKER, "-3", ErrorCode.INVALID_REQUEST),
            (BROKER, "7", ErrorCode.BROKER_ID_NOT_REGISTERED),
            (BROKER, "3000", ErrorCode.NONE),
            (99, "", ErrorCode.UNSUPPORTED_VERSION),
            (0, "", ErrorCode.UNSUPPORTED_VERSION),
            (METRICS, "m", ErrorCode.INVALID_REQUEST),
            (TOPIC, "nope", ErrorCode.INVALID_CONFIG),
            (TOPIC, "", ErrorCode.INVALID_REQUEST),
            (TOPIC, "a b", ErrorCode.INVALID_TOPIC_EXCEPTION),
        ):
            assert await alter_configs(peer, kind, name, change) == code, (kind, name)
        assert (
            await alter_configs(peer, TOPIC, "nope", ("retention.ms", "5", SET)) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
        )
        found = await alter_resources(peer, build_resource(BROKER, "", change), build_resource(BROKER, "", change))
        assert [code for code, _ in found] == [ErrorCode.INVALID_REQUEST]
        found = await alter_resources(peer, build_resource(BROKER, "7", change), build_resource(BROKER, "", change))
        assert [code for code, _ in found] == [ErrorCode.BROKER_ID_NOT_REGISTERED, ErrorCode.NONE]
        assert get_configs(peer)["log.cleaner.threads"] == "2"


async def test_min_insync_replicas_with_eligible_leader_replicas() -> None:
    """KIP-966: not of one broker, and the cluster's stays."""
    async with running() as peer:
        assert await alter_configs(peer, BROKER, "3000", ("min.insync.replicas", "2", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, BROKER, "", ("min.insync.replicas", None, DELETE)) == ErrorCode.INVALID_CONFIG
        assert await replace_configs(peer, BROKER, "", [("num.io.threads", "9")]) == ErrorCode.INVALID_CONFIG
        assert (
            await replace_configs(peer, BROKER, "", [("num.io.threads", "9"), ("min.insync.replicas", "1")])
            == ErrorCode.NONE
        )


async def test_values_with_validation_off() -> None:
    """§ 10: values of brokers are not checked, those of topics are, by Kafka's own rules."""
    async with running(topic=["t"]) as peer:
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.threads", "abc", SET)) == ErrorCode.NONE
        for name, value in (("retention.ms", "abc"), ("no.such", "1"), ("min.insync.replicas", "0")):
            assert await alter_configs(peer, TOPIC, "t", (name, value, SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", ("cleanup.policy", "x", APPEND)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, TOPIC, "t", ("segment.bytes", "2000000", SET)) == ErrorCode.NONE


async def test_values_with_validation_on(rules: Path) -> None:
    """C4: the result of each changed key, by base and MV rule; validate-only alike; what is unchanged doesn't block."""
    async with running(config_constraints=rules, topic="t", metadata_version="4.2") as peer:
        assert await alter_configs(peer, BROKER, "", ("log.cleaner.threads", "abc", SET)) == ErrorCode.INVALID_CONFIG
        assert await alter_configs(peer, BROKER, "", ("log.segment.bytes", "2000000", SET)) == ErrorCode.NONE
        assert await alter_configs(peer, TOPIC, "t", ("segment.bytes", "2000000", SET)) == ErrorCode.NONE
    async with running(config_constraints=rules, topic="t") as peer:
        for validate_only in (True, False):
            found = await alter_resources(
                peer, build_resource(BROKER, "", ("log.segment.bytes", "2000000", SET)), validate_only=validate_only
            )
            ((code, text),) = found
            assert code == ErrorCode.INVALID_CONFIG
            assert text is not None
            assert "log.segment.bytes=2000000" in text
        ((_, text),) = await alter_resources(peer, build_resource(BROKER, "", ("log.segment.bytes", "14", SET)))
        assert text == "log.segment.bytes=14: must be at least 1048576 and must be at least 16777216"
        before = len(peer.records)
        assert (
            await alter_configs(peer, BROKER, "", ("log.segment.bytes", "16777216", SET), validate_only=True)
            == ErrorCode.NONE
        )
        assert len(peer.records) == before
        assert await alter_configs(peer, TOPIC, "t", ("segment.bytes", "2000000", SET)) == ErrorCode.INVALID_CONFIG
        for change in (("a", None, SET), ("a", "1", 9)):
            assert await alter_configs(peer, BROKER, "", change) == ErrorCode.INVALID_REQUEST
        assert await alter_configs(peer, BROKER, "", ("a", "1", SET), ("a", "2", SET)) == ErrorCode.INVALID_REQUEST
        assert await replace_configs(peer, BROKER, "", [("a", None)]) == ErrorCode.INVALID_REQUEST


OWN = """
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


@pytest.fixture
def own(tmp_path: Path) -> Path:
    file = tmp_path / "own.toml"
    file.write_text(OWN)
    return file


async def test_lists_that_only_the_file_knows(own: Path) -> None:
    """C4: entries are added and taken away as those of Kafka's lists, from the default on; the result is checked."""
    async with running(config_constraints=own, topic="t") as peer:
        assert await alter_configs(peer, BROKER, "", ("acme.zones", "north", SUBTRACT)) == ErrorCode.NONE
        assert get_configs(peer)["acme.zones"] == "south"
        assert await alter_configs(peer, BROKER, "", ("acme.zones", "west,south", APPEND)) == ErrorCode.NONE
        assert get_configs(peer)["acme.zones"] == "south,west"
        ((code, text),) = await alter_resources(peer, build_resource(BROKER, "", ("acme.zones", "north,east", APPEND)))
        assert code == ErrorCode.INVALID_CONFIG
        assert str(text).count("acme.zones=south,west,north,east") == 1
        assert await alter_configs(peer, TOPIC, "t", ("acme.tags", "a,b", APPEND)) == ErrorCode.NONE
        assert get_configs(peer, Resource(TOPIC, "t")) == {"acme.tags": "a,b"}
        # One resource's config is not another's, what is no list is none, nor what stands for one at a listener.
        for kind, name, key in (
            (TOPIC, "t", "acme.zones"),
            (BROKER, "", "acme.tags"),
            (BROKER, "", "acme.key"),
            (BROKER, "", "listener.name.x.ssl.cipher.suites"),
            (BROKER, "", "no.such"),
        ):
            assert await alter_configs(peer, kind, name, (key, "a", APPEND)) == ErrorCode.INVALID_CONFIG, key
    async with running() as peer:
        assert await alter_configs(peer, BROKER, "", ("acme.zones", "west", APPEND)) == ErrorCode.INVALID_CONFIG


async def test_a_file_is_read_once(rules: Path) -> None:
    """What becomes of it later is the next start's affair."""
    bad = ("log.segment.bytes", "2000000", SET)
    async with running(config_constraints=rules) as peer:
        await trio.Path(rules).unlink()
        assert await alter_configs(peer, BROKER, "", bad) == ErrorCode.INVALID_CONFIG
        await trio.Path(rules).write_text(RULES.replace("16777216", "1000000"))
        assert await alter_configs(peer, BROKER, "", bad) == ErrorCode.INVALID_CONFIG
    async with running(config_constraints=rules) as peer:
        assert await alter_configs(peer, BROKER, "", bad) == ErrorCode.NONE


async def test_a_long_value_makes_no_answer_that_is_too_long() -> None:
    async with running(config_validation="on", topic="t") as peer:
        long = "\N{SNOWMAN}" * 10_000
        for kind, name, key in ((BROKER, "", "log.cleaner.threads"), (TOPIC, "t", "retention.ms")):
            assert await alter_configs(peer, kind, name, (key, long, SET)) == ErrorCode.INVALID_CONFIG


async def test_what_violates_already_does_not_block(rules: Path) -> None:
    """C4: an unchanged key is left alone, and delete is always allowed."""
    from kafkaproto.messages import ConfigRecord
    from mockcontroller.metadata.log import PendingBatch

    async with running(config_constraints=rules, topic="t") as peer:
        for kind, name, key in ((BROKER, "", "log.segment.bytes"), (TOPIC, "t", "segment.bytes")):
            record = ConfigRecord(resource_type=kind, resource_name=name, name=key, value="14")
            await peer.controller.append(PendingBatch.data(record))
            other = "num.io.threads" if kind == BROKER else "retention.ms"
            assert await alter_configs(peer, kind, name, (other, "5", SET)) == ErrorCode.NONE
            assert await alter_configs(peer, kind, name, (key, "14", SET)) == ErrorCode.NONE
            assert await alter_configs(peer, kind, name, (key, "15", SET)) == ErrorCode.INVALID_CONFIG
            assert await alter_configs(peer, kind, name, (key, None, DELETE)) == ErrorCode.NONE
            assert key not in get_configs(peer, Resource(kind, name))


async def test_the_older_api_says_all_there_is_to_be() -> None:
    """Key 33: what it does not name goes."""
    async with running(topic="t") as peer:
        owner = Resource(TOPIC, "t")
        assert (
            await replace_configs(peer, TOPIC, "t", [("retention.ms", "5"), ("cleanup.policy", "compact")])
            == ErrorCode.NONE
        )
        assert get_configs(peer, owner) == {"retention.ms": "5", "cleanup.policy": "compact"}
        assert await replace_configs(peer, TOPIC, "t", [("retention.ms", "7")]) == ErrorCode.NONE
        assert get_configs(peer, owner) == {"retention.ms": "7"}
        assert await replace_configs(peer, TOPIC, "t", [("retention.ms", None)]) == ErrorCode.NONE
        assert get_configs(peer, owner) == {}
        assert await replace_configs(peer, TOPIC, "nope", []) == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION


async def test_records() -> None:
    """KAFKA-14136: a broker's is written even where nothing changes, a topic's is not."""
    async with running(topic="t") as peer:
        for kind, name, key, more in ((BROKER, "", "num.io.threads", 1), (TOPIC, "t", "retention.ms", 0)):
            await alter_configs(peer, kind, name, (key, "5", SET))
            before = len(peer.records)
            assert await alter_configs(peer, kind, name, (key, "5", SET)) == ErrorCode.NONE
            assert len(peer.records) == before + more


async def test_who_may() -> None:
    """31 for brokers, 29 for topics, before anything else is looked at; a node that doesn't lead says 41."""
    async with running(topic="t", authorizer=lambda principal, _: principal == "User:admin") as peer:
        for kind, name, code in (
            (BROKER, "7", ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
            (TOPIC, "nope", ErrorCode.TOPIC_AUTHORIZATION_FAILED),
        ):
            assert await alter_configs(peer, kind, name, ("x", "5", SET)) == code
            assert (await describe_configs(peer, kind, name)).error_code == code
        assert await alter_configs(peer, BROKER, "", ("x", "5", SET), principal="User:admin") == ErrorCode.NONE
        peer.controller.resign()
        assert (
            await alter_configs(peer, BROKER, "", ("x", "5", SET), principal="User:admin") == ErrorCode.NOT_CONTROLLER
        )
        assert await alter_configs(peer, BROKER, "", ("x", "5", SET)) == ErrorCode.CLUSTER_AUTHORIZATION_FAILED


async def test_describing() -> None:
    """Sources, synonyms, types; what is sensitive, or known to nobody, has no value (C8)."""
    async with running(topic="t", metadata_version="3.9") as peer:
        changes = ("log.segment.bytes", "2000000", SET), ("no.such", CANARY, SET)
        assert await alter_configs(peer, BROKER, "", *changes) == ErrorCode.NONE
        assert await alter_configs(peer, BROKER, "3000", ("log.segment.bytes", "3000000", SET)) == ErrorCode.NONE
        found = await describe_configs(peer, BROKER, "")
        assert {(one.name, one.value, one.config_source) for one in found.configs} == {
            ("log.segment.bytes", "2000000", 3),
            ("no.such", None, 3),
        }
        assert CANARY not in repr([(one.value, [s.value for s in one.synonyms]) for one in found.configs])
        (one,) = (await describe_configs(peer, BROKER, "3000", ["log.segment.bytes"])).configs
        assert [(s.value, s.source) for s in one.synonyms] == [("3000000", 2), ("2000000", 3), ("1073741824", 5)]
        assert one.value == "3000000"
        assert one.config_source == 2
        assert one.read_only is False
        assert one.config_type == 3
        whole = await describe_configs(peer, BROKER, "3000")
        # A real 4.4.0 controller lists these 350, and here one unknown config is set besides.
        assert len(whole.configs) == 351
        (one,) = (await describe_configs(peer, TOPIC, "t", ["segment.bytes"])).configs
        assert one.value == "3000000"
        assert one.config_source == 2
        assert one.synonyms[0].name == "log.segment.bytes"
        assert len((await describe_configs(peer, TOPIC, "t")).configs) == 37
        for kind, name, code in (
            (TOPIC, "nope", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION),
            (BROKER, "7", ErrorCode.INVALID_REQUEST),
            (1, "3000", ErrorCode.INVALID_REQUEST),
        ):
            assert (await describe_configs(peer, kind, name)).error_code == code


@pytest.fixture
def secret_rules(rules: Path) -> Path:
    rules.write_text(RULES + '[[constraint]]\nconfig = "ssl.key.password"\nfrom = 30\npattern = "x"\nsource = "test"\n')
    return rules


async def test_secrets_stay_in(secret_rules: Path, caplog: pytest.LogCaptureFixture) -> None:
    """C8: a refused value of a sensitive config is in no answer and no log line."""
    async with running(config_constraints=secret_rules) as peer:
        ((code, text),) = await alter_resources(peer, build_resource(BROKER, "", ("ssl.key.password", CANARY, SET)))
        assert code == ErrorCode.INVALID_CONFIG
        assert text is not None
        assert "[hidden]" in text
        assert CANARY not in text + caplog.text
