"""The ``sigterm`` case: a deployment stops a service while its write is held."""

import pytest

from mockcontroller import every_fault
from tests.everyfault.interop.delivery_commands import SERVICE_OPTIONS, build_command

pytestmark = pytest.mark.usefixtures("newest_kafka")

SHUTDOWN = build_command("shutdown_service.py")
SIGTERM = "sigterm@Produce#1"


@pytest.mark.parametrize(
    "command",
    [
        pytest.param([*SHUTDOWN, "no-flush"], id="no-flush"),
        pytest.param([*SHUTDOWN, "short-flush"], id="short-flush"),
        # The shell dies at once. The loss shows only if its child gets the signal too, and the time to commit.
        pytest.param(["sh", "-c", '"$@"; true', "sh", *SHUTDOWN, "short-flush"], id="behind-a-shell"),
    ],
)
def test_commit_at_shutdown_loses_the_held_write(command):
    report = every_fault(command, faults=SIGTERM, **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.lost) for result in report.results] == [("lost 3/3", 1)], report
    signal, commit, *_ = (event for event in report.results[0].events if event.is_marked or event.loss)
    assert "gets SIGTERM" in signal.text, report
    assert commit.loss, report


@pytest.mark.parametrize("variant", ["full-flush", "transactional", "auto-commit", "no-handler"])
def test_safe_shutdown_passes(variant):
    report = every_fault([*SHUTDOWN, variant], faults=SIGTERM, **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.restarts) for result in report.results] == [("ok", 1)], report


def test_hold_that_is_shorter_than_the_flush_misses_the_loss():
    report = every_fault([*SHUTDOWN, "short-flush"], faults="sigterm delay=1@Produce#1", **SERVICE_OPTIONS)

    assert [(result.shown, result.delivery.restarts) for result in report.results] == [("ok", 1)], report
