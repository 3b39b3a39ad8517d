"""Runs histories on Kafka and on the mock, and prints the differences and the times."""

from __future__ import annotations

import argparse
import logging
import sys
from collections.abc import Iterable
from pathlib import Path

from tests.interop.differential.quorum_histories.random_histories import build_random_history
from tests.interop.differential.quorum_histories.recording import record
from tests.interop.differential.quorum_histories.replay import FETCH_TIMEOUTS_MS, replay
from tests.interop.differential.quorum_histories.transcript import DIRECTORY, Transcript, load_transcript
from tests.support.seeding import SEED


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.interop.differential.quorum_histories", description=__doc__)
    parser.add_argument("--count", type=int, default=30, help="how many random histories to run")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument(
        "--replay", nargs="+", type=Path, metavar="FILE", help="replay these transcripts instead, without Kafka"
    )
    parser.add_argument(
        "--fetch-timeout-ms",
        nargs="+",
        type=int,
        default=FETCH_TIMEOUTS_MS,
        metavar="N",
        help="the mock's fetch timeout; a history that differs is replayed with the next one",
    )
    return parser.parse_args()


def main() -> int:
    arguments = _parse_arguments()
    logging.getLogger("mockcontroller").setLevel(logging.ERROR)
    transcripts: Iterable[Transcript]
    if arguments.replay:
        transcripts = map(load_transcript, arguments.replay)
    else:
        transcripts = (record(build_random_history(arguments.seed, n), DIRECTORY) for n in range(arguments.count))

    reports = []
    for transcript in transcripts:
        reports.append(replay(transcript, arguments.fetch_timeout_ms))
        print(reports[-1], flush=True)

    differing_count = sum(bool(report.differences) for report in reports)
    compared_count = sum(report.compared_steps for report in reports)
    step_count = sum(len(report.transcript.outcomes) for report in reports)
    kafka_s = sum(report.transcript.seconds for report in reports)
    mock_s = sum(report.seconds for report in reports)
    print(f"{differing_count} of {len(reports)} histories differ; {compared_count} of {step_count} steps compared")
    print(f"{kafka_s:.0f} s on Kafka, {mock_s:.1f} s on the mock: 1/{kafka_s / mock_s:.0f}")
    return 1 if differing_count else 0


if __name__ == "__main__":
    sys.exit(main())
