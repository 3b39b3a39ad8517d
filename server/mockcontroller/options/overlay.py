"""``--overlay``: definitions of messages that Kafka doesn't have yet, in a directory or jar."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.errors import SchemaError
from mockcontroller.options.table import OptionError

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet


def check_overlay(overlay: str | Path, others: Iterable[str]) -> None:
    """Raise `OptionError` if the definitions are invalid, or conflict with the bundled ``others``."""
    from kafkaproto.schema.definitions import overlay_entries

    try:
        names = {entry.name: entry.file for entry in overlay_entries(Path(overlay))}
        for entry in (entry for other in others for entry in overlay_entries(other)):
            if entry.name in names:
                raise OptionError(
                    f"--overlay {overlay}: {entry.name} is defined in {names[entry.name]} and in {entry.file}, which "
                    "this node needs too"
                )
        load_overlay(Path(overlay), *others)
    except (SchemaError, OSError) as error:
        raise OptionError(f"--overlay {overlay}: {error}") from None


@cache
def load_overlay(overlay: Path, *others: str) -> SchemaSet:
    """Kafka's messages with these definitions. All nodes of a process share them."""
    from kafkaproto.sets import SchemaSet

    return SchemaSet.bundled(*others).overlaid(overlay)
