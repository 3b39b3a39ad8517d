"""One table of options: what is refused on a command line is refused in a program, with the same words."""

from __future__ import annotations

import re
from typing import Any

import pytest

from mockcontroller import ClusterOptions, MockOptions, running, running_cluster
from mockcontroller.command.main import main
from mockcontroller.options.table import OPTIONS, OptionError, Scope, check, flag

SEVERAL = {"nodes": "3000=4.4,3001=4.4"}


def in_a_program(options: dict[str, Any]) -> str:
    """What is said of options that make no mock."""
    start: Any = running_cluster if "nodes" in options else running
    with pytest.raises(OptionError) as caught, start(**options):
        pytest.fail("it started")
    return str(caught.value)


def on_a_command_line(options: dict[str, Any], capsys: pytest.CaptureFixture[str]) -> str:
    """The same of the command, without what it puts around it."""
    with pytest.raises(SystemExit) as caught:
        main([word for name, value in options.items() for word in (flag(name), str(value))])
    assert caught.value.code == 2
    head = "mock-controller: "
    tail = " (see mock-controller --help)\n"
    line = capsys.readouterr().err
    assert line.startswith(head)
    assert line.endswith(tail)
    return line[len(head) : -len(tail)]


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"behavior": "vanilla"}, "unrecognized arguments: --behavior (did you mean --behaviour?)"),
        ({"metadataversion": 15}, "unrecognized arguments: --metadataversion (did you mean --metadata-version?)"),
        ({"xyzzy": 1}, "unrecognized arguments: --xyzzy"),
        ({**SEVERAL, "behavior": "vanilla"}, "unrecognized arguments: --behavior (did you mean --behaviour?)"),
        ({**SEVERAL, "behaviour": "vanilla"},
         "--behaviour: with --nodes, set it for each node, as in 3000=4.2/patched"),
        ({**SEVERAL, "release": "4.4"}, "--release: with --nodes, set it for each node, as in 3000=4.2/patched"),
        ({**SEVERAL, "node_id": 3000}, "--node-id: with --nodes, set it for each node, as in 3000=4.2/patched"),
        (
            {**SEVERAL, "data_dir": "/nowhere"},
            "--data-dir cannot be used with --nodes; use --from to start from existing metadata",
        ),
        (
            {**SEVERAL, "advertise": "h.example:9093"},
            "--advertise: each of --nodes advertises its own port; give only the host, as in h.example:0",
        ),
        ({"metadata_log_segment_bytes": 2000},
         "--metadata-log-segment-bytes requires --data-dir"),
        ({"from_": "/nowhere", "metadata_max_retention_bytes": 2000},
         "--metadata-max-retention-bytes requires --data-dir"),
        ({"data_dir": "/nowhere", "metadata_log_segment_bytes": 5},
         "--metadata-log-segment-bytes: expected at least 1024, got 5"),
        ({"listen": "9093"}, "--listen: '9093' has no port (expected HOST:PORT, as 127.0.0.1:9093 or [::1]:9093)"),
    ],
    ids=lambda one: "+".join(one) if isinstance(one, dict) else "",
)  # fmt: skip
def test_the_same_refusal_in_a_program_and_on_a_command_line(
    options: dict[str, Any], says: str, capsys: pytest.CaptureFixture[str]
) -> None:
    keywords = re.sub(r"unrecognized arguments: --(\w+)", r"unknown option '\1'", says).replace("--from", "from_")
    assert in_a_program(options) == re.sub(r"--([\w-]+)", lambda match: match[1].replace("-", "_"), keywords)
    assert on_a_command_line(options, capsys) == says


def test_what_only_one_of_them_has() -> None:
    with pytest.raises(OptionError, match="starts one node"), running(**SEVERAL):  # type: ignore[arg-type]
        pytest.fail("it started")
    with pytest.raises(OptionError, match="nodes is required"), running_cluster():
        pytest.fail("it started")
    for name in (name for name, one in OPTIONS.items() if one.scope is Scope.PROCESS):
        assert in_a_program({name: "x"}) == f"{name}: available only on the command line"


def test_an_option_that_is_none_is_as_if_it_were_not_there() -> None:
    options: dict[str, Any] = dict.fromkeys(name for name, one in OPTIONS.items() if one.scope is not Scope.PROCESS)
    with running(**options) as mock:
        assert mock.node_id == 3000


def test_several_nodes_advertise_a_host() -> None:
    with running_cluster(nodes="3000=4.4,3001=4.4", advertise="localhost:0") as cluster:
        told = {one.end_points[0].host for one in cluster.registrations.values()}
    assert told == {"localhost"}


def test_an_editor_shows_the_options_of_the_functions() -> None:
    """Which it takes from the docstring: of ``**options`` it knows no more than the name."""
    for function, options in ((running, MockOptions), (running_cluster, ClusterOptions)):
        shown = re.findall(r"^ *\* ``(\w+)``", function.__doc__ or "", re.MULTILINE)
        assert sorted(shown) == sorted(options.__annotations__)


@pytest.mark.parametrize(
    "wrong",
    [
        {"release": 4}, {"broker_listen": True}, {"seed": "x"}, {"seed": True}, {"escalate": "yes"}, {"register": 5},
        {"register": [9990]}, {"topic": [None]}, {"fault": [4]}, {"fault": 4}, {"super_users": 4}, {"voters": [None]},
        {"sasl_user": 987654}, {"sasl_user": [987654]}, {"control_token": 987654},
    ],
    ids=str,
)  # fmt: skip
def test_a_value_of_a_wrong_type_is_told_in_one_line(wrong: dict[str, object]) -> None:
    (name,) = wrong
    with pytest.raises(OptionError, match=OPTIONS[name].flag) as caught:
        check(wrong)
    assert "987654" not in str(caught.value), "it may be a secret"
