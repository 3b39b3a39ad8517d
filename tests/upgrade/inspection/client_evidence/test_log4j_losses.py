"""A log in which Log4j reports a lost event may hide a rejected request."""

import pytest

from tests.support.upgrade.logs import build_line, build_message, read
from tests.upgrade.inspection.client_evidence.layouts import LAYOUTS

STATUS_PREFIX = "2026-03-04T05:06:07.608628205Z main"
FULL_QUEUE = "ERROR Appender Async is unable to write primary appenders. queue is full"
LOSSES = {
    "its buffer was full": [
        FULL_QUEUE,
        "WARN Async queue is full, discarding event with level INFO. This message will only appear once",
        "TRACE AsyncAppender: DiscardingAsyncQueueFullPolicy@13ef301e discarded 18504 events.",
        "TRACE AsyncLoggerDisruptor: DiscardingAsyncQueueFullPolicy@13ef301e discarded 1 events.",
        "WARN Interrupted while waiting for a free slot in the AsyncAppender LogEvent-queue Async",
    ],
    "it was stopped": [
        "ERROR Attempted to append to non-started appender RequestAppender",
        "WARN Ignoring log event after log4j was shut down: INFO [kafka.request.logger] text",
        "ERROR Ignoring log event after Log4j has been shut down.",
        "WARN AsyncLoggerConfigDisruptor: shutdown timed out after 1 SECONDS",
        "TRACE AsyncAppender stopped. Queue has 12 events.",
        "log4j:ERROR Attempted to append to closed appender named [requestAppender].",
        "log4j:WARN Not allowed to write to a closed appender.",
    ],
    "an appender has failed": [
        "ERROR Unable to write to stream /logs/server.log for appender KafkaAppender",
        "ERROR An exception occurred processing Appender KafkaAppender",
        "ERROR Unable to write to failover appenders",
        "TRACE Log4j2-AsyncAppenderEventDispatcher-1-Async has failed to call appender KafkaAppender",
        "ERROR Recursive call to appender KafkaAppender",
        "AsyncLogger error handling event seq=7, value='text'",
        "log4j:ERROR Failed to flush writer,",
        "log4j:ERROR Failed to write [text].",
        "log4j:ERROR Write failure.",
    ],
}
ACCEPTED = build_line(api=(0, 9)) * 3


@pytest.mark.parametrize(("cause", "line"), [(cause, line) for cause, lines in LOSSES.items() for line in lines])
def test_report_of_a_loss_makes_the_log_not_checked(tmp_path, cause, line):
    [file] = read(tmp_path, f"{ACCEPTED}{STATUS_PREFIX} {line}\n{ACCEPTED}").files

    assert file.gaps == (f"Log4j has dropped messages, since {cause}",)


@pytest.mark.parametrize("layout", [layout for layout, _ in LAYOUTS.values()], ids=LAYOUTS)
@pytest.mark.parametrize("position", [0, 3, 6])
def test_report_is_found_at_any_place_of_each_layout(tmp_path, layout, position):
    messages = [build_message(api=(0, 9))] * 6
    messages.insert(position, FULL_QUEUE)

    assert not read(tmp_path, "".join(map(layout, messages))).is_complete


def test_report_with_no_break_spaces_is_found(tmp_path):
    assert not read(tmp_path, ACCEPTED + FULL_QUEUE.replace(" ", "\xa0")).is_complete


@pytest.mark.parametrize(
    "line",
    [
        "TRACE AsyncAppender stopping. Queue still has 12 events.",
        "TRACE AsyncAppender stopped. Queue has 0 events.",
        "DEBUG Creating custom DiscardingAsyncQueueFullPolicy(discardThreshold:INFO)",
        "WARN LOG4J2-2031: Log4j2 logged an event out of order, when the async queue is full",
        "ERROR Failed to write to the checkpoint file (kafka.log.LogManager)",
        build_message(FULL_QUEUE, (0, 9)),
    ],
)
def test_line_that_reports_no_loss_raises_no_doubt(tmp_path, line):
    assert read(tmp_path, f"{ACCEPTED}{STATUS_PREFIX} {line}\n{ACCEPTED}").is_complete
