"""All durations of ``kafka-upgrade`` have one syntax."""

import pytest

from kafkaupgrade.commands.kafka_upgrade import build_parser

DESTINATIONS = {
    "apply --wait": "wait_s",
    "apply --stable-for": "stable_for_s",
    "apply --max-time": "max_time_s",
    "health --wait": "wait",
    "health --stable-for": "stable_for",
    "ok-to-stop --node-id 1 --wait": "wait",
}
SECONDS = {"90s": 90, "45m": 2700, "1h30m": 5400, "1.5h": 5400, "20": 20, "0": 0, ".5": 0.5, "1e3": 1000}


def parse(command, text):
    options = build_parser().parse_args(f"{command}={text} -C c1:9093".split())
    return getattr(options, DESTINATIONS[command])


@pytest.mark.parametrize("command", DESTINATIONS)
def test_duration_has_units_or_is_in_seconds(command):
    assert {text: parse(command, text) for text in SECONDS} == SECONDS


@pytest.mark.parametrize("command", DESTINATIONS)
@pytest.mark.parametrize("text", ["", "1h30", "2d", "5ms", "-1s", "-1", "nan", "inf"])
def test_invalid_duration_names_its_option(command, text, capsys):
    with pytest.raises(SystemExit, match="2"):
        parse(command, text)

    assert f"{command.split()[-1]}: expected" in capsys.readouterr().err
