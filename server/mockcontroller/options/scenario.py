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

from kafkaproto.common.command_options import OptionError
from kafkaproto.common.text_files import parse_toml, read_text_file
from mockcontroller.options.table import OPTIONS, PATH, Scope, check, flag, suggest_name

FOLDER = Path(__file__).with_name("scenarios")
"""The directory of the built-in scenarios."""

SCHEMA = FOLDER / "schema.json"
"""The JSON Schema of a scenario file, which ``make generate`` writes."""

_log = logging.getLogger("mockcontroller.options")


def with_scenario(options: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the options merged with those of the scenario that they name, if any.

    Raises `OptionError`.
    """
    name = options.get("scenario")
    if name is None:
        return options
    check({"scenario": name})
    explicit_options = {
        option: value for option, value in options.items() if option != "scenario" and value is not None
    }
    return {**read_scenario(name), **explicit_options}


def warn_of_process_options(name: str, options: Iterable[str]) -> None:
    """Warn of each process option of the scenario ``name``. The command applies those before it reads a scenario."""
    for option in options:
        if OPTIONS[option].scope is Scope.PROCESS:
            _log.warning("--scenario %s: %s is ignored; give %s on the command line", name, option, flag(option))


def list_scenarios() -> Mapping[str, str]:
    """Return the descriptions of the built-in scenarios, by name."""
    return {path.stem: _read_toml(path)["about"] for path in _list_built_in_files()}


def read_scenario(name: str) -> dict[str, Any]:
    """Return the options of the built-in scenario with this name, or else of the file at this path.

    Raises `OptionError`.
    """
    path = FOLDER / f"{name}.toml"
    try:
        if not path.exists():
            path = Path(name)
        document = _read_toml(path)
    except FileNotFoundError:
        built_in_names = [file.stem for file in _list_built_in_files()]
        hint = suggest_name(name, built_in_names) or f"; expected a file or one of {', '.join(built_in_names)}"
        raise OptionError(f"--scenario {name}: unknown scenario{hint}") from None
    except (OSError, ValueError) as error:
        raise OptionError(f"--scenario {name}: {error}") from None

    unknown_keys = document.keys() - {"about", "options"}
    options = document.get("options", {})
    if unknown_keys or not isinstance(options, dict) or "scenario" in options:
        raise OptionError(f"--scenario {name}: expected only 'about' and an [options] table without another scenario")
    if not options:
        _log.warning("--scenario %s sets no options", name)

    for option, value in options.items():
        is_path_option = option in OPTIONS and OPTIONS[option].type is PATH
        if is_path_option and isinstance(value, str):
            options[option] = _resolve_path(value, path.parent, f"--scenario {name}: {option}")
    return options


def _list_built_in_files() -> list[Path]:
    return sorted(FOLDER.glob("*.toml"))


def _resolve_path(value: str, scenario_directory: Path, source: str) -> str:
    """Expand ``~``, and look up a relative path beside the scenario if the working directory lacks it.

    ``source`` is the beginning of an error message.
    """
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


def _read_toml(path: Path) -> dict[str, Any]:
    return parse_toml(read_text_file(path))
