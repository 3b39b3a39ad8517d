"""One request and its response, in each supported dump format."""

from __future__ import annotations

from tests.support.paths import GOLDEN

DUMPS = GOLDEN / "dumps"
REQUEST = bytes.fromhex("00000012005e00000000000700026d65000000270600")
"""UnregisterController v0 for node 9990, with correlation id 7 and client id "me"."""
RESPONSE = bytes.fromhex("0000000d00000007000000000000880100")
"""Its response, with error code 136 and an empty error message."""
