"""``python -m scripts.native.wheels DIRECTORY``: builds a wheel for each platform, and a pure one for all others.

The C codec is compiled by Zig's C compiler, which includes the C libraries of all these platforms.
"""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

from kafkaproto.backends.native import is_unwanted
from scripts.native.compiling import ROOT

# The platform tag of each wheel, and Zig's name for that target. The numbers are the oldest versions of the C library
# and of macOS that the wheel runs on.
_TARGETS = {
    "manylinux_2_17_x86_64": "x86_64-linux-gnu.2.17",
    "manylinux_2_17_aarch64": "aarch64-linux-gnu.2.17",
    "musllinux_1_2_x86_64": "x86_64-linux-musl",
    "musllinux_1_2_aarch64": "aarch64-linux-musl",
    "macosx_11_0_x86_64": "x86_64-macos.11.0",
    "macosx_11_0_arm64": "aarch64-macos.11.0",
}

# Python's own pyconfig.h describes this machine. The stable ABI needs only these of its definitions.
_PYCONFIG = """\
#define SIZEOF_VOID_P 8
#define SIZEOF_SIZE_T 8
#define SIZEOF_LONG 8
#define SIZEOF_WCHAR_T 4
"""


def main() -> None:
    """Build all wheels, or exit at the first that cannot be built."""
    directory = Path(sys.argv[1])
    _build(directory, "none-any", {"KAFKAPROTO_PURE": "1"})
    if is_unwanted():
        return
    with tempfile.TemporaryDirectory() as temporary:
        headers = Path(temporary, "include")
        shutil.copytree(sysconfig.get_path("include"), headers, ignore=shutil.ignore_patterns("pyconfig.h"))
        (headers / "pyconfig.h").write_text(_PYCONFIG, encoding="utf-8")
        for platform, target in _TARGETS.items():
            compiler = [sys.executable, "-m", "ziglang", "cc", "-target", target, "-s", f"-I{headers}"]
            # This variable tells Python that it is cross-compiling.
            _build(directory, platform, {"CC": shlex.join(compiler), "_PYTHON_HOST_PLATFORM": platform})


def _build(directory: Path, platform: str, environment: dict[str, str]) -> None:
    command = [sys.executable, "-m", "hatchling", "build", "--target", "wheel", "--directory", str(directory.resolve())]
    subprocess.run(command, cwd=ROOT, env={**os.environ, **environment}, check=True)
    if not list(directory.glob(f"*-{platform}.whl")):
        sys.exit(f"make: the build wrote no wheel for {platform}")


if __name__ == "__main__":
    main()
