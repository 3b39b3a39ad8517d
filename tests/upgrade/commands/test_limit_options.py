"""The values of ``--batch`` and ``--max-nodes``, and the output of COMMANDs that run at once."""

import pytest

from kafkaupgrade.commands.kafka_upgrade import build_parser
from kafkaupgrade.rollout.processes.command_output import LinePrefixer


def parse(*options):
    return build_parser().parse_args(["apply", "-C", "c1:9093", *options])


@pytest.mark.parametrize("option", ["--max-nodes=0", "--batch=1.5"])
def test_invalid_value_names_its_option(option, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(option)

    assert f"{option.partition('=')[0]}: expected" in capsys.readouterr().err


def test_each_line_gets_the_prefix_however_the_output_is_cut():
    output = []
    prefixer = LinePrefixer("> ", output.append)

    for text in ("one\r", "\ntw", "o\n10%\r20%", "x" * 5000, "last"):
        prefixer.write(text)
    prefixer.close()

    assert "".join(output).splitlines() == ["> one", "> two", "> 10%", f"> 20%{'x' * 5000}", "> last"]
    assert all(text.endswith("\n") for text in output)
