"""``python -m scripts.native.sanitize ARGUMENTS``: runs pytest with a sanitized build of the C codec.

AddressSanitizer and UndefinedBehaviorSanitizer detect invalid memory accesses and undefined behaviour. They then write
a report and end the process. This needs GCC on Linux.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from scripts.native.compiling import ROOT, CannotBuildError, compile_native, find_compiler

# Only the address sanitizer can write reports to files here, so undefined behavior traps and is reported by it.
_FLAGS = ["-O1", "-g", "-fsanitize=address,undefined", "-fsanitize-undefined-trap-on-error", "-Werror"]


def main() -> int:
    """Run the tests. Return pytest's exit code, or 1 if a sanitizer wrote a report."""
    binary = ROOT / "build/sanitized/_native.abi3.so"
    try:
        compile_native(binary, *_FLAGS)
    except (CannotBuildError, subprocess.CalledProcessError) as error:
        sys.exit(f"make: the codec in C can't be built with the sanitizers: {error}")
    query = [*find_compiler(), "-print-file-name=libasan.so"]
    runtime = subprocess.run(query, check=True, capture_output=True, text=True).stdout.strip()
    with tempfile.TemporaryDirectory() as directory:
        # Reports go to files, so that those of child processes count even if a test ignores how they end.
        reports = Path(directory)
        environment = {
            **os.environ,
            "LD_PRELOAD": runtime,
            "PYTHONPATH": str(Path(__file__).parent / "sanitized"),
            "KAFKAPROTO_SANITIZED": str(binary),
            "KAFKAPROTO_PURE": "0",
            # Only memory that comes from malloc is checked.
            "PYTHONMALLOC": "malloc",
            # Python itself leaks memory at exit.
            "ASAN_OPTIONS": f"detect_leaks=0:handle_sigill=1:log_path={reports}/report",
        }
        # A build that cannot be loaded would silently leave the tests to the Python codec.
        subprocess.run([sys.executable, "-c", "import kafkaproto.backends.native._native"], env=environment, check=True)
        tests = subprocess.run([sys.executable, "-m", "pytest", *sys.argv[1:]], env=environment, check=False)
        report_files = list(reports.iterdir())
        for report in report_files:
            print(report.read_text(encoding="utf-8", errors="replace"), file=sys.stderr)
    return 1 if report_files else tests.returncode


if __name__ == "__main__":
    sys.exit(main())
