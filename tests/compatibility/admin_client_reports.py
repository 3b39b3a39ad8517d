"""Exit codes and JSON of ``every-fault`` for an admin client."""

import shlex
import sys
from pathlib import Path

from tests.compatibility.commands import FRAME, Transcript

# The client unregisters controller 9990. Unlike our tools it never retries, so faults make it fail.
# The response's error code is at bytes 13 and 14, after the length, header and throttle time.
CLIENT_SCRIPT = f"""\
import socket, sys
host, port = sys.argv[1].split(",")[0].split(":")
with socket.create_connection((host, int(port))) as connection:
    connection.sendall(bytes.fromhex("{FRAME}"))
    error_code = connection.makefile("rb").read(15)[13:]
sys.exit(error_code != bytes(2))
"""
CLIENT_COMMAND = f"{shlex.quote(sys.executable)} -S client.py {{bootstrap_controller}}"
EVERY_FAULT = "every-fault --seed 1 --jobs 1 --format json"


def record_every_fault():
    """Run a client under several faults, and return the results by command line."""
    Path("client.py").write_text(CLIENT_SCRIPT)
    transcript = Transcript(CLIENT=CLIENT_COMMAND)
    for faults in ("delay=0.001", "drop=before,drop=after,error=NOT_CONTROLLER"):
        transcript.run_json(f"{EVERY_FAULT} --register 9990=4.0 --faults {faults} -- $CLIENT")
    # Without the registration, the client fails before any fault is injected.
    transcript.run(f"{EVERY_FAULT} -- $CLIENT")
    transcript.run(f"{EVERY_FAULT} --faults unknown -- $CLIENT")
    transcript.run(EVERY_FAULT)
    return transcript.results


def record_output_comparison() -> dict[str, object]:
    """Run a client that prints its error code. The setup has already made its change, so only that output differs."""
    Path("client.py").write_text(CLIENT_SCRIPT.replace("sys.exit(error_code != bytes(2))", "print(error_code)"))
    transcript = Transcript(CLIENT=CLIENT_COMMAND, SETUP=shlex.quote(CLIENT_COMMAND))
    options = "--register 9990=4.0 --faults error=NOT_CONTROLLER --setup $SETUP --compare-output"
    transcript.run_json(f"{EVERY_FAULT} {options} -- $CLIENT")
    return transcript.results
