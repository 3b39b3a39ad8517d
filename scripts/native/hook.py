"""The build hook: includes the C codec if it compiles, else builds a pure wheel."""

from __future__ import annotations

import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# Build backends don't have the project directory on their path.
sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from kafkaproto.backends.native import is_unwanted
from scripts.native.compiling import BINARY, ROOT, CannotBuildError, compile_native


class NativeHook(BuildHookInterface[Any]):
    """Adds the C codec to a wheel. For an editable install it builds the codec in the checkout, as make does."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Build the codec. Hatchling calls this before it assembles the wheel."""
        if is_unwanted():
            return
        platform = sysconfig.get_platform().replace("-", "_").replace(".", "_")
        binary = BINARY if version == "editable" else ROOT / "build" / platform / BINARY.name
        try:
            compile_native(binary)
        except (CannotBuildError, subprocess.CalledProcessError) as error:
            self.app.display_warning(f"The codec is the pure Python one: {error}")
            return
        if version != "editable":
            build_data["force_include"][str(binary)] = str(BINARY.relative_to(ROOT))
            build_data["pure_python"] = False
            build_data["tag"] = f"cp311-abi3-{platform}"
