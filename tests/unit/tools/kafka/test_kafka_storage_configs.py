"""Tests that ``kafka-storage format`` rejects invalid configs without writing files or showing secrets (C6, C8)."""

from __future__ import annotations

import pytest

from tests.unit.tools.kafka.storage_node import Node, run_storage_tool

CANARY = "canary-7b1f"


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
def test_c6_violation_leaves_everything_untouched(node: Node, dry_run_option: tuple[str, ...]) -> None:
    """Given values, defaults and sensitive ones: each is named with its rule, and no secret is shown (C8)."""
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    rules = write_constraints(node)
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("-s", *rules, *dry_run_option))
    assert code == 1
    assert out == ""
    assert node.hash_files() == before
    *violations, summary = err.splitlines()
    assert [line.split(":")[1].strip() for line in violations] == [
        "log.segment.bytes=1048576",
        "num.io.threads=8 (the default)",
        "ssl.key.password=[hidden]",
    ]
    assert "3 configs invalid at metadata.version 4.4-IV2 (33); nothing was formatted" in summary
    assert CANARY not in err + out


def test_value_that_absorbed_another_line_is_hidden(node: Node) -> None:
    node.write(num_io_threads=f"8 ssl.key.password={CANARY}")
    code, out, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert "num.io.threads=[hidden]" in err
    assert CANARY not in out + err


def test_c6_value_that_breaks_two_rules_has_one_line(node: Node) -> None:
    """The value violates both Kafka's own minimum and that of the constraints file."""
    node.write(num_io_threads="0")
    code, _, err = run_storage_tool(*node.format_arguments("-s", "--dry-run", *write_constraints(node)))
    (violation,) = [line for line in err.splitlines() if "num.io.threads" in line]
    assert code == 1
    assert violation == "kafka-storage: num.io.threads=0: must be at least 1 and must be at least 16"


def test_c6_constraints_of_later_levels_do_not_apply(node: Node) -> None:
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    code, _, err = run_storage_tool(*node.format_arguments("-s", "--dry-run", *write_constraints(node), "-r", "4.1"))
    assert code == 0
    assert err == ""


@pytest.mark.parametrize(
    ("level", "invalid_configs"),
    [
        (("-r", "4.2"), ["ssl.key.password"]),
        (("-f", "metadata.version=30"), ["log.segment.bytes", "ssl.key.password"]),
        (("-f", "metadata.version=29"), ["ssl.key.password"]),
        ((), ["log.segment.bytes", "num.io.threads", "ssl.key.password"]),
    ],
)
def test_c6_constraints_apply_at_the_initial_metadata_version(
    node: Node, level: tuple[str, ...], invalid_configs: list[str]
) -> None:
    """That is --release-version, or --feature metadata.version=N, or else the latest production level."""
    node.write(log_segment_bytes="1048576", ssl_key_password=CANARY)
    code, _, err = run_storage_tool(*node.format_arguments("-s", "--dry-run", *write_constraints(node), *level))
    *violations, _summary = err.splitlines()
    reported_configs = [line.removeprefix("kafka-storage: ").partition("=")[0] for line in violations]
    assert code == 1
    assert reported_configs == invalid_configs


def test_c6_controller_alone_has_only_kafkas_own_rules(node: Node) -> None:
    """Rules by metadata.version are checked where process.roles has broker."""
    changes = {"process_roles": "controller", "listeners": "CONTROLLER://127.0.0.1:19093"}
    node.write(log_segment_bytes="1048576", **changes)
    assert run_storage_tool(*node.format_arguments("-s", "--dry-run", *write_constraints(node))).code == 0
    node.write(log_cleaner_threads="abc", **changes)
    code, out, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert out == ""
    assert "log.cleaner.threads=abc" in err


@pytest.mark.parametrize("id_name", ["node_id", "broker_id"])
def test_c6_minimal_properties_are_valid(node: Node, id_name: str) -> None:
    """Kafka's own defaults obey Kafka's own rules, at the first level as at the last."""
    node.write(**{"node_id": None, id_name: "1"})
    for level in ("3.3-IV3", "4.4"):
        assert run_storage_tool(*node.format_arguments("-s", "--dry-run", "-r", level)).err == ""


def test_c8_secret_is_in_no_output(node: Node) -> None:
    """This covers sensitive configs, their listener overrides, and unknown configs."""
    for name in ("sasl_jaas_config", "ssl_keystore_password"):
        node.write(**{name: CANARY, "listener_name_x_ssl_key_password": CANARY, "acme_secret": CANARY})
        code, out, err = run_storage_tool(*node.format_arguments("-s", "--dry-run", *write_constraints(node)))
        assert code == 1
        assert "listener.name.x.ssl.key.password=[hidden]" in err
        assert CANARY not in out + err


def test_c8_line_with_an_invalid_escape_is_not_shown(node: Node) -> None:
    node.file.write_text(f"acme={CANARY}\\u12\n")
    code, out, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert CANARY not in out + err
    assert "Traceback" not in err


@pytest.mark.parametrize("text", [None, "x = ", "[[constraint]]\nconfig = 'nope'\nfrom = '4.4'\nat_least = 1\n"])
def test_missing_or_invalid_constraints_file_is_rejected(node: Node, text: str | None) -> None:
    file = node.directory / "constraints.toml"
    if text is not None:
        file.write_text(text)
    before = node.hash_files()
    code, out, err = run_storage_tool(*node.format_arguments("-s", "--config-constraints", str(file)))
    assert code == 1
    assert out == ""
    assert err.count("\n") == 1
    assert node.hash_files() == before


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
    code, _, err = run_storage_tool(*node.format_arguments("-s"))
    assert code == 1
    assert expected in err
    assert node.hash_files() == before


@pytest.mark.parametrize(("version", "code"), [("3.7", 0), ("3.8", 1)])
def test_wildcard_voter_is_formatted_only_for_a_release_that_starts_with_it(node, version, code):
    node.write(controller_quorum_bootstrap_servers=None, controller_quorum_voters="1@0.0.0.0:19093")
    assert run_storage_tool(*node.format_arguments("--dry-run", "-r", version)).code == code


def test_placeholder_that_formatting_does_not_need_may_be_unresolvable(node):
    node.write(config_providers="v", config_providers_v_class="com.example.Vault", replica_lag_time_max_ms="${v:a:b}")
    assert run_storage_tool(*node.format_arguments("-s", "--dry-run")).code == 0


def test_resolved_placeholder_is_hidden_in_upper_case_too(node, monkeypatch):
    monkeypatch.setenv("NAME", CANARY)
    provider = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    node.write(config_providers="env", config_providers_env_class=provider, inter_broker_listener_name="${env:NAME}")
    code, _, err = run_storage_tool(*node.format_arguments("-s", "--dry-run"))
    assert code == 1
    assert CANARY not in err.lower()


@pytest.mark.parametrize("command", ["format", "info"])
@pytest.mark.parametrize(
    ("name", "value"),
    [("controller_listener_names", "CONTROLLER"), ("inter_broker_listener_name", "PLAINTEXT"), ("log_dirs", "a,")],
)
def test_absorbed_value_is_hidden_in_all_output(node, command, name, value):
    node.write(**{name: f"{value}\\\nssl.key.password={CANARY}"})
    arguments = node.format_arguments("-s", "--dry-run") if command == "format" else ("info", "--config", node.file)
    _, out, err = run_storage_tool(*arguments)
    assert out or err
    assert "canary" not in (out + err).lower()
