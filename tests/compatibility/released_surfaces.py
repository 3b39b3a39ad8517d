"""The recorded surface of each release, by commit."""

import json
from pathlib import Path

SURFACES = {path.stem: json.loads(path.read_text()) for path in Path(__file__).with_name("surfaces").iterdir()}


def list_releases_with(kind: str) -> list[str]:
    """Return the releases whose surface has entries of this kind."""
    return sorted(release for release, surface in SURFACES.items() if surface.get(kind))
