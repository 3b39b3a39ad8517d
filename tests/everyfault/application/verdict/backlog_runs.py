"""Builds the ledgers of runs whose input has copies."""

from everyfault.application.model.input_log import InputLog
from everyfault.process.placeholders import INPUT_TOPIC
from tests.everyfault.application.runs import build_run
from tests.everyfault.application.verdict.situation_runs import DONE

IDS = [f"A{number}" for number in range(7001, 7013)]
ORIGINALS = IDS[:4]


def build_copied(records, count=12, attempt=DONE, **fields):
    """Return a run with the first ``count`` of the ids as its input. Those after the fourth are copies."""
    originals = {(INPUT_TOPIC, 0, offset): (INPUT_TOPIC, 0, offset % 4) for offset in range(4, count)}
    input_log = InputLog(fed_topics=[INPUT_TOPIC], originals=originals)
    return build_run(records, attempt, inputs=IDS[:count], input_log=input_log, **fields)


USUAL = build_copied(ORIGINALS, 4)
ONE_COPY_EACH = build_copied(IDS[:8], 8)
