"""The options that turn on config validation."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Protocol

from kafkaproto.common.command_options import OptionError

if TYPE_CHECKING:
    from kafkaproto.config.constraints import Constraints

VALIDATION_HELP = (
    "validate configs against metadata.version; on: broker and topic configs are checked when altered, and "
    "all of them when metadata.version changes, by Kafka's rules and the constraints of that level; off: "
    "only topic configs are checked, as in Kafka 4.4"
)
VALIDATION_DEFAULT = "off, on with --config-constraints"
CONSTRAINTS_HELP = (
    "TOML or Python file of config constraints by metadata.version, or builtin for the limits of each release"
)
CONSTRAINTS_DEFAULT = "only Kafka's own rules"


class ValidationSettings(Protocol):
    """How a controller of a release validates configs."""

    @property
    def validation(self) -> bool: ...
    @property
    def constraints(self) -> Constraints | None: ...
    @property
    def release(self) -> str: ...


def parse_validation_options(
    options: Mapping[str, Any], *, warn: Callable[[str], object] | None = None
) -> tuple[bool, Constraints | None]:
    """Return whether ``--config-validation`` is on, and the ``--config-constraints``. Raises `OptionError`.

    The constraints file is read once, here. Its errors are therefore reported before a node runs, and later changes
    to it take effect at the next start. ``warn`` is that of ``load_constraints``.
    """
    validation = options.get("config_validation")
    constraints_path = options.get("config_constraints")
    if validation not in (None, True, False, "on", "off"):
        raise OptionError(f"--config-validation {validation}: must be on or off")
    if validation is None:
        validates = constraints_path is not None
    else:
        validates = validation in (True, "on")

    if constraints_path is None:
        return validates, None
    if not validates:
        raise OptionError("--config-constraints has no effect with --config-validation off")
    return validates, _load_constraints(str(constraints_path), warn)


def _load_constraints(path: str, warn: Callable[[str], object] | None) -> Constraints:
    # Imported only if there is a file, because the definitions take time to read.
    from kafkaproto.config.constraints import describe_load_error, load_constraints

    try:
        return load_constraints(path, warn=warn)
    except (OSError, ValueError) as error:
        raise OptionError(f"--config-constraints {describe_load_error(path, error)}") from None
