"""Tests that the library and the command line share one table of options, and report the same errors."""

from __future__ import annotations

import re

import pytest

from kafkaproto.common.command_options import OptionError
from mockcontroller import ClusterOptions, MockOptions, running, running_cluster
from mockcontroller.command.main import main
from mockcontroller.options.table import OPTIONS, Scope, check, flag

TWO_NODES = {"nodes": "3000=4.4,3001=4.4"}
DEFAULT_NODE_ID = 3000
NUMERIC_SECRET = 987654
USAGE_EXIT_CODE = 2


def fail_to_start(options: dict[str, object]) -> str:
    """Check that the library rejects the options, and return its error message."""
    start = running_cluster if "nodes" in options else running
    with pytest.raises(OptionError) as raised, start(**options):
        pytest.fail("the mock started")
    return str(raised.value)


def check_command_error(options: dict[str, object], message: str, capsys: pytest.CaptureFixture[str]) -> None:
    """Check that the command exits with a usage error that has this message."""
    arguments = []
    for name, value in options.items():
        arguments += [flag(name), str(value)]
    with pytest.raises(SystemExit) as raised:
        main(arguments)
    assert raised.value.code == USAGE_EXIT_CODE
    assert capsys.readouterr().err == f"mock-controller: {message} (see mock-controller --help)\n"


def convert_flags_to_keywords(message: str) -> str:
    """Convert a message of the command to the library's wording, which names keyword arguments."""
    message = re.sub(r"unrecognized arguments: --(\w+)", r"unknown option '\1'", message)
    message = message.replace("--from", "from_")
    return re.sub(r"--([\w-]+)", lambda match: match[1].replace("-", "_"), message)


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"behavior": "vanilla"}, "unrecognized arguments: --behavior (did you mean --behaviour?)"),
        ({"metadataversion": 15}, "unrecognized arguments: --metadataversion (did you mean --metadata-version?)"),
        ({"xyzzy": 1}, "unrecognized arguments: --xyzzy"),
        ({**TWO_NODES, "behavior": "vanilla"}, "unrecognized arguments: --behavior (did you mean --behaviour?)"),
        ({**TWO_NODES, "release": "4.4"}, "--release: with --nodes, set it for each node, as in 3000=4.2/patched"),
        ({**TWO_NODES, "node_id": 3000}, "--node-id: with --nodes, set it for each node, as in 3000=4.2/patched"),
        (
            {**TWO_NODES, "data_dir": "/nowhere"},
            "--data-dir cannot be used with --nodes; use --from to start from existing metadata",
        ),
        (
            {**TWO_NODES, "advertise": "h.example:9093"},
            "--advertise: each of --nodes advertises its own port; give only the host, as in h.example:0",
        ),
        ({"metadata_log_segment_bytes": 2000}, "--metadata-log-segment-bytes requires --data-dir"),
        (
            {"from_": "/nowhere", "metadata_max_retention_bytes": 2000},
            "--metadata-max-retention-bytes requires --data-dir",
        ),
        (
            {"data_dir": "/nowhere", "metadata_log_segment_bytes": 5},
            "--metadata-log-segment-bytes: expected at least 1024, got 5",
        ),
        ({"listen": "9093"}, "--listen: '9093' has no port (expected HOST:PORT, as 127.0.0.1:9093 or [::1]:9093)"),
    ],
    ids=lambda value: "+".join(value) if isinstance(value, dict) else "",
)
def test_library_and_command_report_the_same_error(
    options: dict[str, object], message: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert fail_to_start(options) == convert_flags_to_keywords(message)
    check_command_error(options, message, capsys)


def test_running_rejects_the_nodes_option() -> None:
    with pytest.raises(OptionError, match="starts one node"), running(**TWO_NODES):  # type: ignore[arg-type]
        pytest.fail("the mock started")


def test_running_cluster_requires_the_nodes_option() -> None:
    with pytest.raises(OptionError, match="nodes is required"), running_cluster():
        pytest.fail("the mock started")


def test_library_rejects_process_options() -> None:
    process_options = [name for name, option in OPTIONS.items() if option.scope is Scope.PROCESS]
    for name in process_options:
        assert fail_to_start({name: "x"}) == f"{name}: available only on the command line"


def test_option_set_to_none_takes_its_default() -> None:
    options: dict[str, object] = dict.fromkeys(
        name for name, option in OPTIONS.items() if option.scope is not Scope.PROCESS
    )
    with running(**options) as mock:
        assert mock.node_id == DEFAULT_NODE_ID


def test_several_nodes_advertise_a_host() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4", advertise="localhost:0") as cluster:
        hosts = {registration.end_points[0].host for registration in cluster.registrations.values()}
    assert hosts == {"localhost"}


def test_docstrings_list_every_option() -> None:
    """An editor shows the docstring, since ``**options`` gives it no names."""
    for function, options in ((running, MockOptions), (running_cluster, ClusterOptions)):
        documented = re.findall(r"^ *\* ``(\w+)``", function.__doc__ or "", re.MULTILINE)
        assert sorted(documented) == sorted(options.__annotations__)


@pytest.mark.parametrize(
    "options",
    [
        {"release": 4},
        {"broker_listen": True},
        {"seed": "x"},
        {"seed": True},
        {"escalate": "yes"},
        {"register": 5},
        {"register": [9990]},
        {"topic": [None]},
        {"fault": [4]},
        {"fault": 4},
        {"super_users": 4},
        {"voters": [None]},
        {"sasl_user": NUMERIC_SECRET},
        {"sasl_user": [NUMERIC_SECRET]},
        {"control_token": NUMERIC_SECRET},
    ],
    ids=str,
)
def test_value_of_an_invalid_type_is_rejected_without_being_quoted(options: dict[str, object]) -> None:
    (name,) = options
    with pytest.raises(OptionError, match=OPTIONS[name].flag) as raised:
        check(options)
    assert str(NUMERIC_SECRET) not in str(raised.value), "it may be a secret"
