"""``kafka-upgrade`` runs no code of the mock, and its package imports each stage on first use."""

import subprocess
import sys

import pytest

import kafkaupgrade
from mockcontroller import running

RUN_AND_LIST_MODULES = """
import sys
from kafkaupgrade.commands.kafka_upgrade import main

exit_code = main(sys.argv[1:])
print(exit_code, *sys.modules, file=sys.stderr)
"""


def run_python(*arguments):
    return subprocess.run([sys.executable, *arguments], capture_output=True, text=True, timeout=60, check=True)


@pytest.mark.extended
@pytest.mark.parametrize("command", [["plan"], ["apply", "--yes", "--finalize", "--stable-for", "0"]])
def test_command_loads_no_module_of_the_mock(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with running(release="4.4", metadata_version="4.3") as mock:
        target = ["--bootstrap-controller", mock.bootstrap, "--release-version", "4.4", "--config-validation", "on"]
        result = run_python("-c", RUN_AND_LIST_MODULES, *command, *target)

    exit_code, *modules = result.stderr.splitlines()[-1].split()
    assert exit_code == "0", result.stdout
    assert [name for name in modules if name.startswith("mockcontroller")] == []


def test_package_imports_no_stage():
    result = run_python("-c", "import sys, kafkaupgrade; print(*sys.modules)")

    assert [name for name in result.stdout.split() if name.startswith("kafka")] == ["kafkaupgrade"]


def test_each_exported_name_resolves():
    assert [getattr(kafkaupgrade, name).__name__ for name in kafkaupgrade.__all__] == kafkaupgrade.__all__
    assert not hasattr(kafkaupgrade, "nonsense")
