"""The CPU time of each command's ``--help`` and ``--version``, against that of ``mock-controller --help``."""

import resource
import subprocess
import sys
import tomllib
from pathlib import Path

from tests.bench.rows import Row
from tests.bench.targets import Target
from tests.support.paths import ROOT

PART = "help"
_BASELINE = "mock-controller --help"
_COMMANDS = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["scripts"]
_CASES = [f"{command} {option}" for command in _COMMANDS for option in ("--help", "--version")]
_CASES.remove(_BASELINE)

TARGETS = tuple(Target.limit_ratio(PART, case, against=_BASELINE, must=2) for case in _CASES)


def measure_rows(rounds):
    best_ms = dict.fromkeys([_BASELINE, *_CASES], float("inf"))
    for _ in range(rounds):
        for case, time_ms in best_ms.items():
            best_ms[case] = min(time_ms, _time_process(case))
    for case in _CASES:
        yield Row(case, "ms", best_ms[case], best_ms[_BASELINE], against=_BASELINE, case=case, operation=PART)


def _time_process(case):
    def read_cpu_s():
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    command, option = case.split()
    start_s = read_cpu_s()
    # Like their originals, some of Kafka's tools exit with 1 after their help.
    process = subprocess.run([Path(sys.executable).with_name(command), option], check=False, capture_output=True)
    assert process.stdout, case
    return (read_cpu_s() - start_s) * 1000
