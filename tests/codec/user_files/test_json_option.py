"""Tests the ``--json`` option of the inspection commands."""

from tests.codec.command.explain_runs import run
from tests.support.codec.command_runs import FRAME, NAME
from tests.support.user_files.samples import DATA, save


def test_json_is_short_for_format_json(capsys, tmp_path):
    segment = save(tmp_path / f"{0:020}.log", (DATA / "every-format.segment").read_bytes())
    for command in (["explain", FRAME], ["dump-log", segment], ["schemas", "list"], ["schemas", "show", NAME]):
        assert run(capsys, *command, "--json") == run(capsys, *command, "--format", "json")
