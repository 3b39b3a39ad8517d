"""The command line: ``python -m scripts.import_release 4.4.0 [--dry-run] [--schemas DIR]``."""

from __future__ import annotations

import argparse
import sys
from pathlib import Path

from kafkaproto.errors import SchemaError
from kafkaproto.kraft.binaries.distribution import parse_version
from kafkaproto.kraft.binaries.errors import KafkaUnavailable
from scripts.import_release.errors import ImportReleaseError
from scripts.import_release.release import Import

_SCHEMAS = Path(__file__).resolve().parents[2] / "schemas"


def main(arguments: list[str] | None = None) -> int:
    """Import a release and print what changed. Exits with 1 on failure and 2 for invalid arguments."""
    parser = argparse.ArgumentParser(
        prog="import_release", description="Import a Kafka release's message definitions and facts from its jars."
    )
    parser.add_argument("release", type=_parse_release, metavar="RELEASE", help="as 4.4.0")
    parser.add_argument("--dry-run", action="store_true", help="only show what would change")
    parser.add_argument("--schemas", type=Path, default=_SCHEMAS, metavar="DIR", help="default: this project's")
    options = parser.parse_args(arguments)
    # The package orders its releases by their numbers, and could not be imported with a suffix such as -rc0.
    if "-" in options.release and not options.dry_run:
        parser.error(f"{options.release} is not a final release; use --dry-run to see its changes")
    try:
        imported = Import.prepare(options.release, options.schemas)
        change_lines = list(imported.describe_changes())
        if not options.dry_run:
            imported.write()
    except (ImportReleaseError, KafkaUnavailable, SchemaError) as error:
        print(f"import_release: {error}", file=sys.stderr)
        return 1

    print(f"Kafka {imported.release}: {len(imported.definitions)} definitions, {len(imported.facts['apis'])} API keys")
    for line in change_lines:
        print(line)
    if options.dry_run:
        print("Nothing was written.")
    else:
        print(f"Written to {imported.schemas}.")
    return 0


def _parse_release(text: str) -> str:
    try:
        parse_version(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
    return text


if __name__ == "__main__":
    sys.exit(main())
