"""What ``kafka-features`` does without a cluster: version mappings, dependencies, usage errors and help.

The expected levels are those of Kafka 4.4.0. ``tests/client/interop`` compares the output with that of Kafka's own
tool.
"""

from __future__ import annotations

import pytest

from kafkaproto.tools.kafka.kafka_features import main
from tests.support.commands import in_process
from tests.support.releases import NEWEST_LEVEL, NEWEST_RELEASE, NEXT_RELEASE


def run(*arguments: str) -> in_process.RunResult:
    return in_process.run(main, *arguments)


def test_version_mapping_defaults_to_the_latest_release() -> None:
    assert run("version-mapping") == run("version-mapping", "--release-version", NEWEST_LEVEL.version)


def test_version_mapping_lists_the_features_of_4_4_first() -> None:
    code, out, err = run("version-mapping", "--release-version", "4.4-IV2")
    assert code == 0
    assert err == ""
    assert out.splitlines()[:7] == [
        "metadata.version=33 (4.4-IV2)",
        "kraft.version=1",
        "transaction.version=2",
        "group.version=1",
        "eligible.leader.replicas.version=1",
        "share.version=2",
        "streams.version=1",
    ]


def test_version_mapping_lists_the_default_levels_of_a_release() -> None:
    code, out, _ = run("version-mapping", "--release-version", "3.9")
    assert code == 0
    assert out.splitlines()[:3] == ["metadata.version=21 (3.9)", "kraft.version=1", "transaction.version=0"]


@pytest.mark.parametrize(
    ("text", "level"),
    [
        pytest.param("3.3-IV3", 7, id="lowest level"),
        pytest.param("3.7-IV0", 15, id="first level of a release"),
        pytest.param("3.7", 19, id="release means its last level"),
        pytest.param("4.4.0", 33, id="release with a patch number"),
        pytest.param("4.4.7", 33, id="patch number is ignored"),
        pytest.param("4.5-IV0", 34, id="unstable level"),
    ],
)
def test_release_version_resolves_to_its_level(text: str, level: int) -> None:
    code, out, _ = run("version-mapping", "--release-version", text)
    assert code == 0
    assert out.splitlines()[0] == f"metadata.version={level} ({text})"


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("33", id="level number"),
        pytest.param("3.2", id="release too old"),
        pytest.param(NEXT_RELEASE, id="release without a stable level"),
        pytest.param("4", id="no minor version"),
        pytest.param(f"{NEWEST_RELEASE}-IV9", id="unknown level of a release"),
        pytest.param("x", id="not a version"),
        pytest.param("", id="empty"),
    ],
)
def test_unknown_release_version_is_reported_with_valid_ones(text: str) -> None:
    code, out, err = run("version-mapping", "--release-version", text)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert NEWEST_LEVEL.version in err


def test_feature_dependencies_are_printed_up_to_an_unknown_feature() -> None:
    features = (
        "eligible.leader.replicas.version=1",
        "metadata.version=34",
        "share.version=0",
        "nope=1",
        "group.version=0",
    )
    arguments = []
    for feature in features:
        arguments += ["--feature", feature]
    code, out, err = run("feature-dependencies", *arguments)
    assert code == 1
    assert out.splitlines() == (
        [
            "eligible.leader.replicas.version=1 requires:",
            "    metadata.version=23 (4.0-IV1)",
            "metadata.version=34 (4.5-IV0) has no dependencies.",
            "share.version=0 has no dependencies.",
        ]
    )
    assert "'nope'" in err


@pytest.mark.parametrize("entry", ["group.version=9", "metadata.version=99", "group.version", "group.version=x"])
def test_feature_dependencies_rejects_an_invalid_level(entry: str) -> None:
    code, out, err = run("feature-dependencies", "--feature", entry)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param([], id="no command"),
        pytest.param(["nope"], id="unknown command"),
        pytest.param(["describe"], id="describe without an address"),
        pytest.param(["upgrade", "--feature", "a=1"], id="upgrade without an address"),
        pytest.param(
            ["--bootstrap-controller", "a:1", "--bootstrap-server", "b:1", "describe"], id="both bootstrap options"
        ),
        pytest.param(["describe", "--bootstrap-controller", "a:1"], id="address after the command"),
        pytest.param(["feature-dependencies"], id="dependencies without a feature"),
        pytest.param(["--bootstrap-controller", "a:1", "describe", "--node-id", "x"], id="node id is not a number"),
    ],
)
def test_usage_error_exits_with_1(arguments: list[str]) -> None:
    code, out, err = run(*arguments)
    assert code == 1
    assert out == ""
    assert err.splitlines()[-1].startswith("kafka-features: error: ")


@pytest.mark.parametrize(
    "arguments",
    [
        pytest.param(["upgrade"], id="upgrade without a feature"),
        pytest.param(["downgrade", "--dry-run"], id="downgrade without a feature"),
        pytest.param(["disable"], id="disable without a feature"),
        pytest.param(["upgrade", "--feature", "a=1", "--feature", "a=2"], id="feature upgraded twice"),
        pytest.param(["disable", "--feature", "a", "--feature", "a"], id="feature disabled twice"),
        pytest.param(["upgrade", "--feature", "a=-1"], id="negative level"),
        pytest.param(["upgrade", "--feature", "a=99999"], id="level exceeds int16"),
        pytest.param(["upgrade", "--feature", "a"], id="no level"),
        pytest.param(["upgrade", "--feature", "a=b=c"], id="level is not a number"),
        pytest.param(["upgrade", "--release-version", "4.0", "--feature", "a=1"], id="release with --feature"),
        pytest.param(["upgrade", "--release-version", "4.0", "--metadata", "4.0"], id="release with --metadata"),
        pytest.param(["upgrade", "--release-version", "nope"], id="unknown release"),
    ],
)
def test_invalid_levels_are_rejected_before_connecting(arguments: list[str]) -> None:
    code, out, err = run("--bootstrap-controller", "127.0.0.1:1", *arguments)
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert err.startswith("kafka-features: ")


def test_help_succeeds() -> None:
    assert run("--help").code == 0


def test_upgrade_help_gives_the_remedy_for_each_kind_of_blocking_node() -> None:
    """See F2 in docs/dev/requirements.md."""
    code, out, _ = run("upgrade", "--help")
    assert code == 0
    for phrase in ("kafka-cluster unregister --id", "decommission-controller", "controller.quorum.voters", "--dry-run"):
        assert phrase in out
