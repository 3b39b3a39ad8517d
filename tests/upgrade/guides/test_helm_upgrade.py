"""The Helm scripts of statefulsets.md, with stand-ins for Helm and kubectl.

`python -m tests.upgrade.kubernetes` has real ones.
"""

import json
import os
import re
import subprocess

import pytest

from tests.support.docs.console import PATH
from tests.support.docs.pages import find_files, read_manual

FILES = find_files(read_manual()["docs/guides/upgrades/statefulsets.md"])
PASSWORD = "changeit"
SECRET = {"kind": "Secret", "metadata": {"name": "kafka"}, "stringData": {"password": PASSWORD}}

# Both print the Secret on each stream. The manifests are JSON already, so kubectl has nothing to convert.
STAND_INS = {
    "helm": """#!/bin/sh
printf %s "$OUTPUT"
printf %s "$OUTPUT" >&2
case $* in
    *--dry-run=server*) echo "$*" >dry-run; [ "$FAILING" != dry-run ] ;;
    *) echo "$*" >upgrade; [ "$FAILING" != upgrade ] ;;
esac
""",
    "kubectl": """#!/bin/sh
cat
printf %s "$OUTPUT" >&2
[ "$FAILING" != kubectl ]
""",
}


def build_statefulset(name, strategy="OnDelete", *, container="kafka", image="kafka:4.4.0"):
    containers = [{"name": "proxy", "image": "proxy:1"}, {"name": container, "image": image}]
    spec = {"template": {"spec": {"containers": containers}}}
    if strategy is not None:
        spec["updateStrategy"] = {"type": strategy}
    return {"kind": "StatefulSet", "metadata": {"name": name}, "spec": spec}


def render(*resources):
    return json.dumps({"manifest": "\n".join(map(json.dumps, [SECRET, *resources]))})


BROKERS = build_statefulset("brokers")


@pytest.fixture
def directory(tmp_path):
    for name, text in (FILES | STAND_INS).items():
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    return tmp_path


def set_image(directory, output, failing=""):
    """Run the script, which must neither print nor store the Secret."""
    variables = {"PATH": f"{directory}:{PATH}", "TMPDIR": str(directory), "OUTPUT": output, "FAILING": failing}
    command = ["sh", "set-image.sh", "4.4.0"]
    result = subprocess.run(
        command, cwd=directory, env=os.environ | variables, capture_output=True, text=True, check=False
    )
    assert PASSWORD not in result.stdout + result.stderr
    assert not any(PASSWORD in path.read_text() for path in directory.iterdir())
    return result


def assert_refusal(directory, output, reason, failing=""):
    result = set_image(directory, output, failing)
    assert result.returncode == 1
    assert result.stderr.startswith(f"Refused: {reason}")
    assert not (directory / "upgrade").exists()


def test_upgrade_has_the_arguments_of_its_dry_run(directory):
    result = set_image(directory, render(BROKERS, build_statefulset("controllers")))

    assert (result.returncode, result.stdout) == (0, "Upgraded, with OnDelete for brokers, controllers.\n")
    arguments = (directory / "upgrade").read_text()
    assert "image.tag=4.4.0" in arguments
    assert arguments == (directory / "dry-run").read_text().replace(" --dry-run=server -o json", "")


def test_unrelated_statefulset_may_roll(directory):
    dashboard = build_statefulset("kafka-ui", "RollingUpdate", container="kafka-ui", image="kafka-ui:1")

    assert set_image(directory, render(BROKERS, dashboard)).returncode == 0


def test_statefulset_with_kafkas_image_may_roll_once_it_is_exempted(directory):
    script = FILES["helm-upgrade.py"].replace("OTHER_STATEFULSETS = []", 'OTHER_STATEFULSETS = ["connect"]')
    (directory / "helm-upgrade.py").write_text(script)

    assert set_image(directory, render(BROKERS, build_statefulset("connect", "RollingUpdate"))).returncode == 0


@pytest.mark.extended
@pytest.mark.parametrize("strategy", ["RollingUpdate", None])
@pytest.mark.parametrize("difference", [{}, {"container": "controller"}, {"image": "kafka:3.9.2"}])
def test_second_statefulset_of_kafka_needs_on_delete_too(directory, strategy, difference):
    output = render(BROKERS, build_statefulset("controllers", strategy, **difference))

    assert_refusal(directory, output, "the chart renders no OnDelete for controllers.")


@pytest.mark.parametrize("output", [render(), render(build_statefulset("brokers", container="server"))])
def test_chart_without_a_recognized_statefulset_is_refused(directory, output):
    assert_refusal(directory, output, "no StatefulSet")


@pytest.mark.extended
@pytest.mark.parametrize(
    "output",
    ["", PASSWORD, "[]", '{"manifest": null}', render(BROKERS, PASSWORD), render(BROKERS, {"kind": "StatefulSet"})],
)
def test_unreadable_output_is_refused(directory, output):
    assert_refusal(directory, output, "the dry run's output is unreadable.")


@pytest.mark.parametrize(
    ("failing", "reason"), [("dry-run", "the dry run failed"), ("kubectl", "the dry run's output")]
)
def test_failed_command_is_refused_despite_valid_output(directory, failing, reason):
    assert_refusal(directory, render(BROKERS), reason, failing)


def test_failed_upgrade_is_reported(directory):
    result = set_image(directory, render(BROKERS), failing="upgrade")

    assert (result.returncode, result.stdout) == (1, "")
    assert result.stderr.startswith("The upgrade failed.")


def test_manual_runs_no_helm_upgrade_without_the_check():
    for name, page in read_manual().items():
        assert not re.search(r"^[$ ]*helm (upgrade|rollback)", page, re.MULTILINE), name
