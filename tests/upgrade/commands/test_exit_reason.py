"""Tests the last line of ``check``, which says why the exit code is 1."""

import json

import pytest

from tests.support.upgrade.kafka_upgrade_runs import BLOCKED, PASSED, check, running_combined_cluster, shorten_waits


@pytest.fixture
def cluster(monkeypatch):
    """Three combined nodes with the binaries of 4.2, at the levels of 4.1."""
    shorten_waits(monkeypatch)
    with running_combined_cluster() as cluster:
        yield cluster


@pytest.mark.extended
@pytest.mark.parametrize("form", ["text", "markdown"])
def test_ready_cluster_with_old_binaries_is_told_why_it_exits_with_1(cluster, form):
    code, out, _ = check(cluster.bootstrap, "--format", form, version="4.4")

    first_line, *_, last_line = out.splitlines()
    assert (code, first_line.strip("*").endswith(": ready")) == (BLOCKED, True)
    assert last_line == 'The exit code is 1 because you cannot finalize before the items under "Work to do" are done.'


def test_reason_names_each_section_that_blocks(cluster):
    cluster.kill(3)
    cluster.kill(2)

    code, out, _ = check(cluster.bootstrap, version="4.4")

    assert code == BLOCKED
    assert out.splitlines()[-1].startswith('The exit code is 1 because of the items under "Problems"')


@pytest.mark.extended
def test_passed_check_and_json_have_no_such_line(cluster):
    code, out, _ = check(cluster.bootstrap, version="4.2")

    assert (code, "The exit code" in out) == (PASSED, False)
    assert json.loads(check(cluster.bootstrap, "--format", "json", version="4.4").out)["outcome"] == "blocked"
