"""The parts of a form that takes hours. A resumed run keeps the result of each part that had ended."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import ParamSpec

RESULTS_VARIABLE = "LONG_FORM_PARTS"
"""The runner sets it to a JSON file, which maps the name of each finished part to its problems."""

_Parameters = ParamSpec("_Parameters")


def run_part(
    name: str, check: Callable[_Parameters, Iterable[str]], *args: _Parameters.args, **kwargs: _Parameters.kwargs
) -> list[str]:
    """Return the problems that ``check`` finds, or has found before the interruption.

    A failed part is kept too, since a second attempt could hide a defect that shows only now and then.
    Outside ``make long`` each part runs, because only the runner knows whether the code has changed.
    """
    if RESULTS_VARIABLE not in os.environ:
        return list(check(*args, **kwargs))
    path = Path(os.environ[RESULTS_VARIABLE])
    problems: dict[str, list[str]] = json.loads(path.read_bytes()) if path.exists() else {}
    if name in problems:
        print(f"{name}: {'failed' if problems[name] else 'passed'} before the interruption", flush=True)
        return problems[name]

    problems[name] = list(check(*args, **kwargs))
    draft = path.with_suffix(".new")
    draft.write_text(json.dumps(problems), "utf-8")
    draft.replace(path)
    return problems[name]
