"""The recorded surface of each release, by commit."""

import json
from pathlib import Path

SURFACES = {path.stem: json.loads(path.read_text()) for path in Path(__file__).with_name("surfaces").iterdir()}
