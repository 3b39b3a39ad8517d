"""The parts of a form that takes hours. A resumed run keeps the result of each part that had ended."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import ParamSpec, TypedDict

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.form import list_generated_files
from scripts.long_forms.table import FORMS

RESULTS_VARIABLE = "LONG_FORM_PARTS"
"""The runner sets it to a JSON file, which has the result of each part, by its code and name."""

_Parameters = ParamSpec("_Parameters")


class _Result(TypedDict):
    problems: list[str]
    is_finished: bool


def run_part(
    name: str, check: Callable[_Parameters, Iterable[str]], *args: _Parameters.args, **kwargs: _Parameters.kwargs
) -> list[str]:
    """Return the problems that ``check`` finds, or has found before the interruption.

    Each problem is stored when it is yielded, since a second attempt could hide an intermittent defect.
    Outside ``make long`` each part runs, because only the runner knows whether a run resumes another.
    """
    if RESULTS_VARIABLE not in os.environ:
        return list(check(*args, **kwargs))
    path = Path(os.environ[RESULTS_VARIABLE])
    results = _read_results(path)
    # An interrupted runner cannot know whether the code was changed and restored.
    checkout = Checkout(Path.cwd(), generated_files=list_generated_files(FORMS))
    code_hash = checkout.hash_code()
    result = results.setdefault(f"{code_hash} {name}", _Result(problems=[], is_finished=False))
    problems = result["problems"]
    if result["is_finished"]:
        print(f"{name}: {'failed' if problems else 'finished'} before the interruption", flush=True)
        return problems

    def store() -> None:
        if checkout.hash_code() == code_hash:
            draft = path.with_suffix(".new")
            draft.write_text(json.dumps(results), "utf-8")
            draft.replace(path)

    for problem in check(*args, **kwargs):
        if problem not in problems:
            problems.append(problem)
            store()
    result["is_finished"] = True
    store()
    return problems


def _read_results(path: Path) -> dict[str, _Result]:
    try:
        results: dict[str, _Result] = json.loads(path.read_bytes())
    except FileNotFoundError:
        return {}
    except ValueError as error:
        # Starting over unasked would forget a failure.
        raise SystemExit(f"{path}: expected the results of a form's parts ({error}); delete the file") from error
    return results
