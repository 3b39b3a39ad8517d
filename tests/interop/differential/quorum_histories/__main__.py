"""Replays Kafka's transcripts on the mock, without Java, and prints the differences and the times."""

from __future__ import annotations

import argparse
import logging
import sys
from pathlib import Path

from tests.interop.differential.quorum_histories.replay import FETCH_TIMEOUTS_MS, replay
from tests.interop.differential.quorum_histories.transcript import load_transcript


def _parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.interop.differential.quorum_histories", description=__doc__)
    parser.add_argument("transcripts", nargs="+", type=Path, metavar="FILE")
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

    reports = []
    for transcript in map(load_transcript, arguments.transcripts):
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
