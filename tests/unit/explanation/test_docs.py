"""K4: docs/explain.md shows what the command prints."""

from __future__ import annotations

import pytest

from tests.unit.explanation.docs import PAGE, find_examples, regenerate, run_example

_BLOCKS = find_examples(PAGE.read_text("utf-8"))


@pytest.mark.parametrize(("command", "output"), _BLOCKS, ids=[str(number) for number in range(len(_BLOCKS))])
def test_output_on_the_page_is_that_of_the_command(command: str, output: str) -> None:
    assert run_example(command) == output


def test_page_shows_a_request_frame_a_nested_response_and_five_invalid_inputs() -> None:
    assert any("explain --request-frame" in command or "explain MetadataResponse" in command for command, _ in _BLOCKS)
    assert sum("\nbroken at offset" in output for _, output in _BLOCKS) == 5
    assert any(output.startswith("MetadataResponse, version 12") for _, output in _BLOCKS)
    assert any("UNREGISTER_CONTROLLER" in output and "broken" not in output for _, output in _BLOCKS)


def test_regenerating_the_page_changes_nothing() -> None:
    text = PAGE.read_text("utf-8")
    assert regenerate(text) == text
