"""The runner of console blocks detects a page that differs from the actual output."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.docs.console import Session, Step

PRINT_ZERO = "echo $?"
"""Prints 0, as long as no command of the session has failed."""
PRINT_LEVELS = "kafka-features version-mapping --release-version 4.2"
"""Prints ``metadata.version=29 (4.2-IV1)``, and then a line for each other feature."""


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        pytest.param(PRINT_ZERO, ["1"], id="different line"),
        pytest.param(PRINT_ZERO, [], id="page omits a line"),
        pytest.param(PRINT_ZERO, ["0", "0"], id="page has an extra line"),
        pytest.param(PRINT_LEVELS, ["metadata.version=30 (4.2-IV1)", "…"], id="different line before an ellipsis"),
        pytest.param("kafka-features version-mapping --release-version 9.9", ["…=29…", "…"], id="command fails"),
    ],
)
def test_output_that_differs_from_the_page_fails(tmp_path: Path, command: str, shown: list[str]) -> None:
    with Session(tmp_path) as session, pytest.raises(AssertionError, match="on the page"):
        session.check(Step(command, tuple(shown)))


def test_ellipsis_matches_omitted_text_and_lines(tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        session.check(Step(PRINT_LEVELS, shown=("metadata.version=29 …", "…")))
        session.check(Step(PRINT_LEVELS, shown=("…",)))
        session.check(Step(PRINT_ZERO, shown=("0",)))


def test_second_server_on_a_port_fails_until_the_first_is_killed(tmp_path: Path) -> None:
    ready = '{"event": "ready", "bootstrap_controller": "127.0.0.1:9093", …}'
    with Session(tmp_path) as session:
        session.check(Step("mock-controller 2>mock.log &", shown=(ready,)))
        with pytest.raises(AssertionError, match="9093"):
            session.check(Step("mock-controller", shown=(ready,)))
        session.check(Step("kill %1", shown=()))
        session.check(Step("mock-controller", shown=(ready,)))
