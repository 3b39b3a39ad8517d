"""Turns the variables on make's command line into the forms to run, each with the values of its parameters."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from scripts.long_forms.errors import UsageError
from scripts.long_forms.form import Form
from scripts.long_forms.parameters import SEED, parse_value

_SELECTORS = ("NAME", "AREA")
_SETTING_PREFIXES = ("KAFKAPROTO_", "PYTEST_ADDOPTS")


@dataclass(frozen=True)
class Job:
    """A form as the user asks for it."""

    form: Form
    chosen_values: Mapping[str, str]
    """The parameters that differ from their defaults."""
    settings: Mapping[str, str]
    """The variables of the environment that change what tests do, such as ``KAFKAPROTO_PURE``."""

    @property
    def values(self) -> dict[str, str]:
        return {**self.form.defaults, **self.chosen_values}

    @property
    def variables(self) -> dict[str, str]:
        """All that distinguishes this job from the form's default."""
        return {**self.settings, **self.chosen_values}


def select_jobs(table: Sequence[Form], arguments: Sequence[str], environment: Mapping[str, str]) -> list[Job]:
    """Return the jobs that arguments such as ``NAME=fuzz`` ask for.

    Parameters may also come from the environment. ``NAME`` and ``AREA`` may not, since systems such as WSL set them.
    """
    given = dict(map(_split_assignment, arguments))
    forms = _select_forms(table, given)
    _reject_unused_parameters(forms, given)
    settings = {name: text for name, text in environment.items() if _is_setting(name)}
    return [Job(form, _choose_values(form, {**environment, **given}), settings) for form in forms]


def reject_selection_in_environment(table: Sequence[Form], environment: Mapping[str, str]) -> None:
    """Raise `UsageError` for ``NAME=fuzz make long``, which would otherwise succeed without a test."""
    known_words = {word for form in table for word in (form.name, form.area)}
    for selector in _SELECTORS:
        if known_words.intersection(_split_words(environment.get(selector, ""))):
            raise UsageError(f"{selector}: expected it on the command line, so write it after make long")


def _split_words(text: str) -> list[str]:
    return text.replace(",", " ").split()


def _split_assignment(argument: str) -> tuple[str, str]:
    name, separator, text = argument.partition("=")
    if not separator:
        raise UsageError(f"{argument}: expected an assignment, such as NAME={argument}")
    return name, text


def _select_forms(table: Sequence[Form], given: Mapping[str, str]) -> list[Form]:
    selectors = [selector for selector in _SELECTORS if selector in given]
    if len(selectors) != 1:
        raise UsageError(f"expected either NAME or AREA, but got {', '.join(sorted(given))}")
    (selector,) = selectors
    forms_by_word: dict[str, list[Form]] = {}
    for form in table:
        forms_by_word.setdefault(form.name if selector == "NAME" else form.area, []).append(form)
    words = _split_words(given[selector]) or [""]
    for word in words:
        if word not in forms_by_word:
            raise UsageError(f"{selector}={word}: expected one of {', '.join(forms_by_word)}")
    return [form for word in dict.fromkeys(words) for form in forms_by_word[word]]


def _reject_unused_parameters(forms: Sequence[Form], given: Mapping[str, str]) -> None:
    parameters = sorted({name for form in forms for name in form.parameters})
    for name in given:
        if name in (*_SELECTORS, *parameters):
            continue
        if _is_setting(name):
            raise UsageError(f"{name}: expected it in the environment, so write it before make")
        raise UsageError(f"{name}: no selected form takes it; they take {', '.join(parameters) or 'no parameter'}")


def _is_setting(name: str) -> bool:
    return name.startswith(_SETTING_PREFIXES) and name != SEED


def _choose_values(form: Form, variables: Mapping[str, str]) -> dict[str, str]:
    values = {}
    for name in form.parameters:
        text = variables.get(name, "").strip()
        if parse_value(name, text) and text != form.defaults.get(name):
            values[name] = text
    if SEED in values and not form.takes_seed(values):
        raise UsageError(f"{SEED}: {form.name} cannot combine it with {' or '.join(form.seed_options)}")
    return values
