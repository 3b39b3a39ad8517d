"""Copies and dumps the metadata logs of real controllers."""

from __future__ import annotations

import contextlib
import io
import shutil
import time
from pathlib import Path

from kafkaproto.common.constants import METADATA_PARTITION
from kafkaproto.records.log import read_log
from kafkaproto.records.segment import Recovery
from kafkaproto.tools.inspect import dump_log
from tests.support.real_kafka.nodes import RealController

COPY_ATTEMPTS = 20


def run_our_dump(*args: str | Path) -> tuple[int, str]:
    """Exit code and stdout of `kafkaproto dump-log`."""
    with contextlib.redirect_stdout(io.StringIO()) as out:
        code = dump_log.main([str(arg) for arg in args])
    return code, out.getvalue()


def copy_complete_log(controller: RealController, directory: Path) -> Path:
    """Copy the metadata partition, and retry if the running node was in the middle of a write."""
    target = directory / METADATA_PARTITION
    for _ in range(COPY_ATTEMPTS):
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(controller.data_folder / METADATA_PARTITION, target)
        tail: list[Recovery] = []
        list(read_log(target, tail=tail))
        if not tail:
            return target
        time.sleep(0.05)
    raise AssertionError("every copy ended in a partial batch")
