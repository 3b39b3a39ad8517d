"""``kafka-storage format`` rejects invalid configs without writing files or showing secrets.

See C6 and C8 in docs/dev/requirements.md. ``node`` is the unformatted combined node 1 of a dynamic quorum.
``node.write`` changes its properties: ``_`` stands for a dot, and ``None`` omits one. The default metadata.version is
4.4-IV2 (33).
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.client.storage_node import Node, run_storage_tool
from tests.support.releases import NEWEST_LEVEL

CANARY = "canary-7b1f"
"""A secret that must appear in no output."""
CONTROLLER_ONLY = {"process_roles": "controller", "listeners": "CONTROLLER://127.0.0.1:19093"}


def write_constraints(node: Node) -> tuple[str, str]:
    """Write a constraints file, and return the option that uses it."""
    file = node.directory / "constraints.toml"
    file.write_text(
        '[[constraint]]\nconfig = "log.segment.bytes"\nfrom = "4.3-IV0"\nat_least = 2097152\n'
        '[[constraint]]\nconfig = "num.io.threads"\nfrom = "4.4-IV2"\nat_least = 16\n'
        '[[constraint]]\nconfig = "ssl.key.password"\nfrom = "4.2-IV0"\npattern = "[a-z]{1,3}"\n'
    )
    return "--config-constraints", str(file)


@pytest.mark.parametrize("dry_run_option", [(), ("--dry-run",)])
def test_violations_are_listed_and_nothing_is_written(node: Node, dry_run_option: tuple[str, ...]) -> None:
    """An explicit value, a default and a secret each violate one constraint."""
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    rules = write_constraints(node)
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("--standalone", *rules, *dry_run_option))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    *violations, summary = err.splitlines()
    assert [line.split(":")[1].strip() for line in violations] == [
        "log.segment.bytes=1048576",
        "num.io.threads=8 (the default)",
        "ssl.key.password=[hidden]",
    ]
    assert (
        f"3 configs invalid at metadata.version {NEWEST_LEVEL.version} ({NEWEST_LEVEL.level}); nothing was" in summary
    )
    assert CANARY not in err + out


def test_value_that_contains_another_property_is_hidden(node: Node) -> None:
    node.write(num_io_threads=f"8 ssl.key.password={CANARY}")
    code, out, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert "num.io.threads=[hidden]" in err
    assert CANARY not in out + err


def test_value_that_breaks_two_rules_has_one_line(node: Node) -> None:
    """The value violates both Kafka's own minimum and that of the constraints file."""
    node.write(num_io_threads="0")
    code, _, err = run_storage_tool(*node.format_arguments("--standalone", "--dry-run", *write_constraints(node)))
    (violation,) = [line for line in err.splitlines() if "num.io.threads" in line]
    assert code == 1
    assert violation == "kafka-storage: num.io.threads=0: must be at least 1 and must be at least 16"


def test_constraints_of_later_levels_do_not_apply(node: Node) -> None:
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    code, _, err = run_storage_tool(
        *node.format_arguments("--standalone", "--dry-run", *write_constraints(node), "--release-version", "4.1")
    )
    assert code == 0
    assert err == ""


@pytest.mark.parametrize(
    ("level", "invalid_configs"),
    [
        pytest.param(("--release-version", "4.2"), ["ssl.key.password"], id="release 4.2"),
        pytest.param(("--feature", "metadata.version=30"), ["log.segment.bytes", "ssl.key.password"], id="4.3-IV0"),
        pytest.param(("--feature", "metadata.version=29"), ["ssl.key.password"], id="4.2-IV1"),
        pytest.param((), ["log.segment.bytes", "num.io.threads", "ssl.key.password"], id="default level"),
    ],
)
def test_constraints_apply_at_the_initial_metadata_version(
    node: Node, level: tuple[str, ...], invalid_configs: list[str]
) -> None:
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    code, _, err = run_storage_tool(
        *node.format_arguments("--standalone", "--dry-run", *write_constraints(node), *level)
    )
    *violations, _summary = err.splitlines()
    reported_configs = [line.removeprefix("kafka-storage: ").partition("=")[0] for line in violations]
    assert code == 1
    assert reported_configs == invalid_configs


def test_constraints_file_does_not_apply_without_the_broker_role(node: Node) -> None:
    node.write(log_segment_bytes="1048576", **CONTROLLER_ONLY)
    assert run_storage_tool(*node.format_arguments("--standalone", "--dry-run", *write_constraints(node))).code == 0


def test_kafkas_own_rules_apply_without_the_broker_role(node: Node) -> None:
    node.write(log_cleaner_threads="abc", **CONTROLLER_ONLY)
    code, out, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert out == ""
    assert "log.cleaner.threads=abc" in err


@pytest.mark.parametrize("release", ["3.3-IV3", "4.4"], ids=["lowest level", "latest level"])
@pytest.mark.parametrize("id_properties", [{"node_id": "1"}, {"node_id": None, "broker_id": "1"}], ids=str)
def test_kafkas_defaults_are_valid(node, id_properties, release):
    node.write(**id_properties)
    assert run_storage_tool(*node.format_arguments("--standalone", "--dry-run", "--release-version", release)).err == ""


@pytest.mark.parametrize("sensitive_name", ["sasl_jaas_config", "ssl_keystore_password"])
def test_secret_is_in_no_output(node: Node, sensitive_name: str) -> None:
    """This covers sensitive configs, their listener overrides, and unknown configs."""
    node.write(**{sensitive_name: CANARY}, listener_name_x_ssl_key_password=CANARY, acme_secret=CANARY)
    code, out, err = run_storage_tool(*node.format_arguments("--standalone", "--dry-run", *write_constraints(node)))
    assert code == 1
    assert "listener.name.x.ssl.key.password=[hidden]" in err
    assert CANARY not in out + err


def test_line_with_an_invalid_escape_is_not_shown(node: Node) -> None:
    node.file.write_text(f"acme={CANARY}\\u12\n")
    code, out, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert CANARY not in out + err
    assert "Traceback" not in err


def assert_constraints_file_is_rejected(node: Node, file: Path) -> None:
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("--standalone", "--config-constraints", str(file)))
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert node.hash_files() == before


def test_missing_constraints_file_is_rejected(node: Node) -> None:
    assert_constraints_file_is_rejected(node, node.directory / "missing.toml")


@pytest.mark.parametrize(
    "text",
    [
        pytest.param("x = ", id="invalid TOML"),
        pytest.param("[[constraint]]\nconfig = 'nope'\nfrom = '4.4'\nat_least = 1\n", id="unknown config"),
    ],
)
def test_invalid_constraints_file_is_rejected(node: Node, text: str) -> None:
    file = node.directory / "constraints.toml"
    file.write_text(text)
    assert_constraints_file_is_rejected(node, file)


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({"advertised_listeners": "PLAINTEXT://0.0.0.0:19092"}, "routable host for PLAINTEXT"),
        ({"listeners": "PLAINTEXT://0.0.0.0:19092,CONTROLLER://:19093"}, "routable host for PLAINTEXT"),
        ({"listeners": "PLAINTEXT://:19092,CONTROLLER://:19093,"}, "no empty entry"),
    ],
)
def test_config_that_would_prevent_startup_is_rejected(node, changes, expected):
    node.write(**changes)
    before = node.hash_files()
    code, _, err = run_storage_tool(*node.format_arguments("--standalone"))
    assert code == 1
    assert expected in err
    assert node.hash_files() == before


@pytest.mark.parametrize(("version", "code"), [("3.7", 0), ("3.8", 1)])
def test_wildcard_voter_is_rejected_from_release_3_8_on(node, version, code):
    """From that release on, a node does not start if a voter's host is 0.0.0.0."""
    node.write(controller_quorum_bootstrap_servers=None, controller_quorum_voters="1@0.0.0.0:19093")
    assert run_storage_tool(*node.format_arguments("--dry-run", "--release-version", version)).code == code


def test_placeholder_that_formatting_does_not_need_may_be_unresolvable(node):
    node.write(config_providers="v", config_providers_v_class="com.example.Vault", replica_lag_time_max_ms="${v:a:b}")
    assert run_storage_tool(*node.format_arguments("--standalone", "--dry-run")).code == 0


def test_resolved_placeholder_is_hidden_in_upper_case_too(node, monkeypatch):
    monkeypatch.setenv("NAME", CANARY)
    provider = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    node.write(config_providers="env", config_providers_env_class=provider, inter_broker_listener_name="${env:NAME}")
    code, _, err = run_storage_tool(*node.format_arguments("--standalone", "--dry-run"))
    assert code == 1
    assert CANARY not in err.lower()


@pytest.mark.parametrize(
    "build_arguments",
    [
        pytest.param(lambda node: node.format_arguments("--standalone", "--dry-run"), id="format"),
        pytest.param(lambda node: ("info", "--config", node.file), id="info"),
    ],
)
@pytest.mark.parametrize(
    ("name", "value"),
    [("controller_listener_names", "CONTROLLER"), ("inter_broker_listener_name", "PLAINTEXT"), ("log_dirs", "a,")],
)
def test_secret_joined_to_a_value_by_a_trailing_backslash_is_hidden(node, build_arguments, name, value):
    node.write(**{name: f"{value}\\\nssl.key.password={CANARY}"})
    _, out, err = run_storage_tool(*build_arguments(node))
    assert out or err
    assert "canary" not in (out + err).lower()
