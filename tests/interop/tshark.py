"""Runs tshark, which is Wireshark on the command line, with the dissector that ``kafkaproto wireshark`` writes."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

from kafkaproto.sets import SchemaSet
from kafkaproto.wireshark.tables import dissector

FAULTS = "_ws.malformed || _ws.lua.error || kafkaproto.broken"


class Tshark:
    """One capture, read with the dissector."""

    def __init__(self, folder: Path, capture: bytes) -> None:
        if shutil.which("tshark") is None:
            why = "tshark isn't installed (on Debian: apt-get install tshark)"
            pytest.fail(why) if os.environ.get("CI", "").lower() == "true" else pytest.skip(why)
        self._capture = folder / "capture.pcap"
        self._script = folder / "kafkaproto.lua"
        self._capture.write_bytes(capture)
        self._script.write_text(dissector(SchemaSet.bundled()), "utf-8")

    def run(self, *options: str) -> str:
        """What tshark prints. It may not say anything on stderr but that it is run by root."""
        done = subprocess.run(
            ["tshark", "-X", f"lua_script:{self._script}", "-r", self._capture, *options],
            capture_output=True, encoding="utf-8", errors="backslashreplace", check=True,
        )  # fmt: skip
        assert "lua" not in done.stderr.lower(), done.stderr
        return done.stdout

    def packets(self, which: str) -> list[str]:
        """The line of each packet that this filter finds."""
        return self.run("-Y", which).splitlines()

    def messages(self) -> Iterator[ElementTree.Element]:
        """Each request and answer, with its fields."""
        document = ElementTree.fromstring(self.run("-J", "kafkaproto", "-T", "pdml"))
        yield from document.iterfind(".//proto[@name='kafkaproto']")
