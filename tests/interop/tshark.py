"""Runs tshark, which is Wireshark on the command line, with the dissector that ``kafkaproto wireshark`` writes."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

from kafkaproto.sets import SchemaSet
from kafkaproto.wireshark.tables import dissector
from tests.support.programs import require_program

ERROR_FILTER = "_ws.malformed || _ws.lua.error || kafkaproto.broken"
_CAPTURE_NAME = "capture.pcap"
_SCRIPT_NAME = "kafkaproto.lua"


def write_tshark_inputs(directory: Path, capture: bytes, schemas: SchemaSet | None = None) -> None:
    """Write the capture and the dissector. If tshark is not installed, skip the test, or fail it in CI."""
    require_program("tshark")
    (directory / _CAPTURE_NAME).write_bytes(capture)
    (directory / _SCRIPT_NAME).write_text(dissector(schemas or SchemaSet.bundled()), "utf-8")


class Tshark:
    """Writes one capture to a directory, and reads it with the dissector."""

    def __init__(self, directory: Path, capture: bytes, schemas: SchemaSet | None = None) -> None:
        write_tshark_inputs(directory, capture, schemas)
        self._capture = directory / _CAPTURE_NAME
        self._script = directory / _SCRIPT_NAME

    def run(self, *options: str) -> str:
        """Run tshark, check that it reports no Lua error, and return its output."""
        result = subprocess.run(
            ["tshark", "-X", f"lua_script:{self._script}", "-r", self._capture, *options],
            capture_output=True,
            encoding="utf-8",
            errors="backslashreplace",
            check=True,
        )
        assert "lua" not in result.stderr.lower(), result.stderr
        return result.stdout

    def packets(self, display_filter: str) -> list[str]:
        """The line of each packet that this filter finds."""
        return self.run("-Y", display_filter).splitlines()

    def messages(self) -> Iterator[ElementTree.Element]:
        """Yield the PDML element of each request and response."""
        document = ElementTree.fromstring(self.run("-J", "kafkaproto", "-T", "pdml"))
        yield from document.iterfind(".//proto[@name='kafkaproto']")
