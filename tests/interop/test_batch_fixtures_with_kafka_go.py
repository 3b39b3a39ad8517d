"""The vectors of skipped batches show the defects of kafka-go that docs/dev/upstream-defects.md describes."""

import subprocess

import pytest

from kafkaproto.fixtures.files import build_batch_file
from tests.support.clients.clients import DRIVERS_DIRECTORY
from tests.support.programs import require_program


@pytest.fixture(scope="module", params=["skipped-batches/kafka-go-0.4.47.mod", "go.mod"])
def results(request, tmp_path_factory):
    """What a release of kafka-go makes of each vector, by the vector's name."""
    require_program("go")
    path = tmp_path_factory.mktemp("fixtures") / "RecordBatch.json"
    path.write_text(build_batch_file().text, "ascii")
    command = ["go", "run", "-modfile", request.param, "./skipped-batches", path]
    output = subprocess.check_output(command, cwd=DRIVERS_DIRECTORY / "go", text=True)
    return dict(line.split(": ", maxsplit=1) for line in output.splitlines())


@pytest.mark.parametrize("kind", ["empty-batches", "empty-control-batches"])
def test_kafka_go_panics_on_two_empty_batches_between_records(results, kind):
    assert results[f"two-{kind}-between"] == "panic: markRead: negative count"


@pytest.mark.parametrize("kind", ["empty-batches", "empty-control-batches"])
def test_kafka_go_does_not_advance_past_the_last_empty_batches(results, kind):
    assert results[f"two-{kind}-last"] == "offsets [100 101], next 102"


def test_kafka_go_skips_the_first_empty_batches(results):
    assert results["two-empty-batches-first"] == "offsets [106], next 107"


def test_kafka_go_returns_markers_as_records(results):
    assert results["two-commit-markers-first"] == "offsets [102 103 104], next 105"
