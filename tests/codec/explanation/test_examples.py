"""examples.md shows exactly what the command prints (K4 in docs/dev/requirements.md)."""

from __future__ import annotations

import pytest

from tests.codec.explanation.examples import PAGE, find_examples, regenerate, run_example

EXAMPLES = find_examples(PAGE.read_text("utf-8"))


@pytest.mark.parametrize(("command", "output"), EXAMPLES, ids=[str(number) for number in range(len(EXAMPLES))])
def test_output_on_the_page_is_that_of_the_command(command: str, output: str) -> None:
    assert run_example(command) == output


def test_page_shows_a_command_for_a_request_frame_or_a_response() -> None:
    assert any("explain --request-frame" in command or "explain MetadataResponse" in command for command, _ in EXAMPLES)


def test_page_shows_five_invalid_inputs() -> None:
    assert sum("\nbroken at offset" in output for _, output in EXAMPLES) == 5


def test_page_shows_a_nested_response() -> None:
    assert any(output.startswith("MetadataResponse, version 12") for _, output in EXAMPLES)


def test_page_shows_a_valid_request() -> None:
    assert any("UNREGISTER_CONTROLLER" in output and "broken" not in output for _, output in EXAMPLES)


def test_regenerating_the_page_changes_nothing() -> None:
    text = PAGE.read_text("utf-8")
    assert regenerate(text) == text
