"""On a terminal, ``kafka-upgrade`` wraps its prose, but not its commands."""

import pytest

from mockcontroller import running_cluster
from tests.support.commands.command_lines import run_line
from tests.support.terminals import list_wide_prose, running_on_terminal
from tests.support.upgrade.logs import RECORDED_LOG

COLUMNS = 60


@pytest.fixture(scope="module")
def bootstrap():
    with running_cluster(nodes="1=4.2") as cluster:
        yield cluster.bootstrap


def read_screen(line, columns, directory):
    with running_on_terminal(line.split(), columns, directory) as lines:
        return list(lines)


@pytest.mark.extended
@pytest.mark.parametrize(
    ("line", "prose"),
    [
        ("apply --help", "verify each, and hold before an irreversible step."),
        ("apply --wait soon", "or a duration such as 90s, 45m or 1h30m"),
        ("apply -C {bootstrap} --restart-all -- true {{node_id}}", "Refused:"),
        ("plan -C {bootstrap} --release-version 4.4", "Upgrade from 4.2-IV1 to 4.4-IV2: ready with announced outages"),
        ("check -C {bootstrap} --gone first,second", "expected node ids separated by commas"),
        ("health -C {bootstrap} -c admin.properties", "settings that have no effect: misspelled"),
        ("ok-to-stop -C {bootstrap} --node-id 1", "Do not stop node 1 now."),
        ("clients --release-version 4.4 requests.log", "These files miss a client that was idle"),
    ],
)
def test_prose_fits_a_narrow_terminal(line, prose, bootstrap, tmp_path):
    (tmp_path / "admin.properties").write_text("misspelled=1")
    (tmp_path / "requests.log").symlink_to(RECORDED_LOG)

    lines = read_screen(line.format(bootstrap=bootstrap), COLUMNS, tmp_path)

    assert prose in " ".join(map(str.strip, lines))
    assert list_wide_prose(lines, COLUMNS) == []


@pytest.mark.parametrize("line", ["--help", "plan -C {bootstrap} --release-version 4.4"])
def test_commands_stay_on_one_line(line, bootstrap, tmp_path):
    line = line.format(bootstrap=bootstrap)
    _, piped, _ = run_line(f"kafka-upgrade {line}")
    commands = {text for text in piped.splitlines() if "--bootstrap-controller" in text}

    assert max(map(len, commands)) > COLUMNS
    assert commands <= set(read_screen(line, COLUMNS, tmp_path))


@pytest.mark.extended
@pytest.mark.parametrize("columns", [200, 0], ids=["wide", "without a size"])
def test_other_terminal_gets_the_report_of_a_pipe(columns, bootstrap, tmp_path, monkeypatch):
    monkeypatch.setenv("COLUMNS", str(COLUMNS))
    line = f"plan -C {bootstrap} --release-version 4.4"
    _, piped, _ = run_line(f"kafka-upgrade {line}")

    assert read_screen(line, columns, tmp_path) == piped.splitlines()
