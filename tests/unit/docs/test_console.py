"""The runner of console blocks detects a page that differs from the actual output."""

from __future__ import annotations

from pathlib import Path

import pytest

from .console import Session, Step


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        ("echo $?", ["1"]),
        ("echo $?", []),
        ("echo $?", ["0", "0"]),
        ("kafka-features version-mapping --release-version 4.2", ["metadata.version=30 (4.2-IV1)", "…"]),
        ("kafka-features version-mapping --release-version 9.9", ["…=29…", "…"]),
    ],
)
def test_output_that_differs_from_the_page_fails(tmp_path: Path, command: str, shown: list[str]) -> None:
    with Session(tmp_path) as session, pytest.raises(AssertionError, match="on the page"):
        session.check(Step(command, tuple(shown)))


def test_ellipsis_matches_omitted_text_and_lines(tmp_path: Path) -> None:
    with Session(tmp_path) as session:
        mapping = "kafka-features version-mapping --release-version 4.2"
        session.check(Step(mapping, ("metadata.version=29 …", "…")))
        session.check(Step(mapping, ("…",)))
        session.check(Step("echo $?", ("0",)))


def test_second_server_on_a_port_fails_until_the_first_is_killed(tmp_path: Path) -> None:
    ready = '{"event": "ready", "bootstrap_controller": "127.0.0.1:9093", …}'
    with Session(tmp_path) as session:
        session.check(Step("mock-controller 2>mock.log &", (ready,)))
        with pytest.raises(AssertionError, match="9093"):
            session.check(Step("mock-controller", (ready,)))
        session.check(Step("kill %1", ()))
        session.check(Step("mock-controller", (ready,)))
