"""The parts of a form that takes hours. A resumed run keeps the result of each part that had ended."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, ParamSpec, TypedDict

from scripts.long_forms.checkout import Checkout

INTERRUPTED = 130
"""The exit code of a form that has not finished, as after Ctrl-C. The same command then resumes that form."""
RESULTS_VARIABLE = "LONG_FORM_PARTS"
"""The runner sets it to a JSON file, which has the result of each part, by its code and name."""

_Parameters = ParamSpec("_Parameters")


class _Result(TypedDict):
    problems: list[str]
    is_finished: bool


class _Slot:
    """The place of one result in the runner's file, for the present code."""

    def __init__(self, name: str) -> None:
        self._path = Path(os.environ[RESULTS_VARIABLE])
        self._checkout = Checkout(Path.cwd())
        self._code_hash = self._checkout.hash_code()
        self._key = f"{self._code_hash} {name}"

    def load(self) -> Any:
        """Return the stored result, or None."""
        return self._read_results().get(self._key)

    def store(self, result: object) -> None:
        # An interrupted runner cannot know whether the code was changed and restored.
        if self._code_hash is not None and self._checkout.hash_code() == self._code_hash:
            draft = self._path.with_suffix(".new")
            draft.write_text(json.dumps({**self._read_results(), self._key: result}), "utf-8")
            draft.replace(self._path)

    def _read_results(self) -> dict[str, Any]:
        try:
            results: dict[str, Any] = json.loads(self._path.read_bytes())
        except FileNotFoundError:
            return {}
        except ValueError as error:
            # Starting over unasked would forget a failure.
            message = f"{self._path}: expected the results of a form's parts ({error}); delete the file"
            raise SystemExit(message) from error
        return results


def run_part(
    name: str, check: Callable[_Parameters, Iterable[str]], *args: _Parameters.args, **kwargs: _Parameters.kwargs
) -> list[str]:
    """Return the problems that ``check`` finds, or has found before the interruption.

    Each problem is stored when it is yielded, since a second attempt could hide an intermittent defect.
    Outside ``make long`` each part runs, because only the runner knows whether a run resumes another.
    """
    if RESULTS_VARIABLE not in os.environ:
        return list(check(*args, **kwargs))
    slot = _Slot(name)
    result: _Result = slot.load() or _Result(problems=[], is_finished=False)
    problems = result["problems"]
    if result["is_finished"]:
        print(f"{name}: {'failed' if problems else 'finished'} before the interruption", flush=True)
        return problems

    for problem in check(*args, **kwargs):
        if problem not in problems:
            problems.append(problem)
            slot.store(result)
    result["is_finished"] = True
    slot.store(result)
    return problems


def measure_once(name: str, measure: Callable[[], object]) -> Any:
    """Return the JSON value that ``measure`` returns, or has returned before the interruption.

    A part that publishes its measurements uses this for each, so that a second attempt cannot replace a bad one.
    """
    if RESULTS_VARIABLE not in os.environ:
        return measure()
    slot = _Slot(name)
    value = slot.load()
    if value is None:
        value = measure()
        slot.store(value)
    return value
