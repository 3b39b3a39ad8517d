"""``python -m scripts.native.sanitize ARGUMENTS``: runs pytest with a build of the codec in C that watches itself.

The sanitizers of the compiler notice each access to memory that isn't the program's, and what C leaves undefined.  They
write a report then, and end the process.  This needs GCC on Linux.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from scripts.native.compiling import ROOT, CannotBuildError, compile_native, compiler

# Only the address sanitizer can write reports to files here, so undefined behavior traps and is reported by it.
_FLAGS = ["-O1", "-g", "-fsanitize=address,undefined", "-fsanitize-undefined-trap-on-error", "-Werror"]


def main() -> int:
    """The exit code of pytest, or 1 where there is a report."""
    binary = ROOT / "build/sanitized/_native.abi3.so"
    try:
        compile_native(binary, *_FLAGS)
    except (CannotBuildError, subprocess.CalledProcessError) as error:
        sys.exit(f"make: the codec in C can't be built with the sanitizers: {error}")
    requested = [*compiler(), "-print-file-name=libasan.so"]
    runtime = subprocess.run(requested, check=True, capture_output=True, text=True).stdout.strip()
    with tempfile.TemporaryDirectory() as directory:
        # The processes that tests start write reports too, whatever the tests make of their end.
        reports = Path(directory)
        environment = {
            **os.environ,
            "LD_PRELOAD": runtime,
            "PYTHONPATH": str(Path(__file__).parent / "sanitized"),
            "KAFKAPROTO_SANITIZED": str(binary),
            "KAFKAPROTO_PURE": "0",
            # Only memory that comes from malloc is watched.
            "PYTHONMALLOC": "malloc",
            # Python itself leaks memory at exit.
            "ASAN_OPTIONS": f"detect_leaks=0:handle_sigill=1:log_path={reports}/report",
        }
        # Without this, one that can't be loaded would leave its tests to the Python code.
        subprocess.run([sys.executable, "-c", "import kafkaproto.native._native"], env=environment, check=True)
        code = subprocess.run([sys.executable, "-m", "pytest", *sys.argv[1:]], env=environment, check=False).returncode
        for report in reports.iterdir():
            print(report.read_text(encoding="utf-8", errors="replace"), file=sys.stderr)
            code = 1
    return code


if __name__ == "__main__":
    sys.exit(main())
