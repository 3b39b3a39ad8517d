"""Loads ``--overlay``: a directory or jar with definitions of messages that Kafka does not have yet."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING

from kafkaproto.errors import SchemaError
from kafkaproto.kraft.controller_rules.options import OptionError

if TYPE_CHECKING:
    from kafkaproto.sets import SchemaSet


def check_overlay(overlay: str | Path, others: Iterable[str]) -> None:
    """Raise `OptionError` if the definitions are invalid, or conflict with the bundled overlays named in ``others``."""
    from kafkaproto.schema.definitions import overlay_entries

    try:
        files_by_message = {entry.name: entry.file for entry in overlay_entries(Path(overlay))}
        for bundled_overlay in others:
            for entry in overlay_entries(bundled_overlay):
                if entry.name in files_by_message:
                    raise OptionError(
                        f"--overlay {overlay}: {entry.name} is defined in {files_by_message[entry.name]} and in "
                        f"{entry.file}, which this node needs too"
                    )
        load_overlay(Path(overlay), *others)
    except (SchemaError, OSError) as error:
        raise OptionError(f"--overlay {overlay}: {error}") from None


@cache
def load_overlay(overlay: Path, *bundled_overlays: str) -> SchemaSet:
    """Return Kafka's messages with the bundled overlays and ``overlay`` applied. All nodes of a process share them."""
    from kafkaproto.sets import SchemaSet

    return SchemaSet.bundled(*bundled_overlays).overlaid(overlay)
