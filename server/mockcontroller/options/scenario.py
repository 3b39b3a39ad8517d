"""Scenarios: typical operational situations, by name or from a file.

A scenario is a TOML file with a one-line ``about`` and an ``[options]`` table of Python keywords. Explicit options take
precedence. The built-in ones are in ``scenarios``, with a ``schema.json`` for editors.
"""

from __future__ import annotations

import logging
import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from kafkaproto.text_files import parse_toml, read_text_file
from mockcontroller.options.table import OPTIONS, PATH, OptionError, Scope, flag

FOLDER = Path(__file__).with_name("scenarios")

SCHEMA = FOLDER / "schema.json"
"""Written by ``make generate``."""

_LOG = logging.getLogger("mockcontroller.options")


def with_scenario(said: Mapping[str, Any]) -> Mapping[str, Any]:
    """The options together with those of the scenario that they name, if they name one. Raises `OptionError`."""
    name = said.get("scenario")
    if name is None:
        return said
    own = {option: value for option, value in said.items() if option != "scenario" and value is not None}
    return {**read_scenario(name), **own}


def warn_of_process_options(name: str, options: Iterable[str]) -> None:
    """Warn of each option of the scenario ``name`` that the process has applied before it reads a scenario."""
    for option in options:
        if OPTIONS[option].scope is Scope.PROCESS:
            _LOG.warning("--scenario %s: %s is ignored; give %s on the command line", name, option, flag(option))


def list_scenarios() -> Mapping[str, str]:
    """The descriptions of the built-in scenarios, by name."""
    return {path.stem: _read(path)["about"] for path in sorted(FOLDER.glob("*.toml"))}


def read_scenario(name: str) -> dict[str, Any]:
    """The options of a shipped scenario, or of a file."""
    path = FOLDER / f"{name}.toml"
    if not path.exists():
        path = Path(name)
    try:
        found = _read(path)
    except FileNotFoundError:
        from mockcontroller.options.table import suggest_name

        known = [path.stem for path in sorted(FOLDER.glob("*.toml"))]
        hint = suggest_name(name, known) or f"; expected a file or one of {', '.join(known)}"
        raise OptionError(f"--scenario {name}: unknown scenario{hint}") from None
    except (OSError, ValueError) as error:
        raise OptionError(f"--scenario {name}: {error}") from None
    unknown = found.keys() - {"about", "options"}
    options = found.get("options", {})
    if unknown or not isinstance(options, dict) or "scenario" in options:
        raise OptionError(f"--scenario {name}: expected only 'about' and an [options] table without another scenario")
    if not options:
        _LOG.warning("--scenario %s sets no options", name)
    for option, value in options.items():
        if option in OPTIONS and OPTIONS[option].type is PATH and isinstance(value, str):
            options[option] = _resolve_path(value, path.parent, f"--scenario {name}: {option}")
    return options


def _resolve_path(value: str, scenario_directory: Path, source: str) -> str:
    """Expand ``~``. A relative path that the working directory lacks is looked up beside the scenario."""
    if not value:
        raise OptionError(f"{source}: expected a path, got an empty string")
    if value.startswith("~"):
        try:
            return str(Path(value).expanduser())
        except RuntimeError:
            raise OptionError(f"{source}: unknown home directory {Path(value).parts[0]}") from None
    if not os.path.lexists(value) and os.path.lexists(scenario_directory / value):
        return str(scenario_directory / value)
    return value


def _read(path: Path) -> dict[str, Any]:
    return parse_toml(read_text_file(path))
