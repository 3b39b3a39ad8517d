"""The parts of a form that takes hours. A resumed run keeps the result of each part that had ended."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import ParamSpec

from scripts.long_forms.checkout import Checkout
from scripts.long_forms.form import list_pages
from scripts.long_forms.table import FORMS

RESULTS_VARIABLE = "LONG_FORM_PARTS"
"""The runner sets it to a JSON file, which has the problems of each finished part, by its code and name."""

_Parameters = ParamSpec("_Parameters")


def run_part(
    name: str, check: Callable[_Parameters, Iterable[str]], *args: _Parameters.args, **kwargs: _Parameters.kwargs
) -> list[str]:
    """Return the problems that ``check`` finds, or has found before the interruption.

    A failed part is kept too, since a second attempt could hide a defect that shows only now and then.
    Outside ``make long`` each part runs, because only the runner knows whether a run resumes another.
    """
    if RESULTS_VARIABLE not in os.environ:
        return list(check(*args, **kwargs))
    path = Path(os.environ[RESULTS_VARIABLE])
    problems: dict[str, list[str]] = json.loads(path.read_bytes()) if path.exists() else {}
    # An interrupted runner cannot know whether the code was changed and restored.
    checkout = Checkout(Path.cwd(), generated_pages=list_pages(FORMS))
    code_hash = checkout.hash_code()
    key = f"{code_hash} {name}"
    if key in problems:
        print(f"{name}: {'failed' if problems[key] else 'passed'} before the interruption", flush=True)
        return problems[key]

    problems[key] = list(check(*args, **kwargs))
    if checkout.hash_code() == code_hash:
        draft = path.with_suffix(".new")
        draft.write_text(json.dumps(problems), "utf-8")
        draft.replace(path)
    return problems[key]
