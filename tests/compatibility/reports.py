"""Exit codes and JSON of ``explain-upgrade`` and ``every-fault``."""

import shlex
import sys
from pathlib import Path

from mockcontroller import running
from tests.compatibility.commands import CLUSTER_ID, FRAME, Transcript, reserve_address

UPGRADE_PROSE = (
    "command",
    "remedy",
    "reason",
    "verdict",
    "about",
    "effects",
    "rules",
    "assumptions",
    "warnings",
    "notChecked",
    "lines",
    "sections",
)
"""Text for people, and command lines, whose connection options may change."""

CONSTRAINTS = '[[constraint]]\nresource = "topic"\nconfig = "retention.ms"\nfrom = "4.1"\nat_least = 5000\n'

# Unlike our tools this client never retries, so faults make it fail.
# The response's error code is at bytes 13 and 14, after the length, header and throttle time.
CLIENT_SCRIPT = f"""\
import socket, sys
host, port = sys.argv[1].split(",")[0].split(":")
with socket.create_connection((host, int(port))) as connection:
    connection.sendall(bytes.fromhex("{FRAME}"))
    error_code = connection.makefile("rb").read(15)[13:]
sys.exit(error_code != bytes(2))
"""


def record_explain_upgrade():
    """Explain the upgrade of running clusters and of their directories, and return the results by command line."""
    transcript = Transcript()
    explain = "mock-controller explain-upgrade --release-version 4.2"
    common_options = {"release": "4.2", "metadata_version": "4.0", "cluster_id": CLUSTER_ID, "seed": 1}
    with reserve_address() as stale_address:
        clusters = {
            "ready": {},
            "current": {"metadata_version": "4.2"},
            "static": {"quorum": "static"},
            "old_release": {"release": "4.0"},
            "stale_patched": {"register": [f"9990=4.0@{stale_address}"]},
            "stale_vanilla": {"register": [f"9990=4.0@{stale_address}"], "behaviour": "vanilla"},
        }
        for name, options in clusters.items():
            with running(data_dir=name, **common_options | options) as mock:
                transcript.variables[name] = mock.bootstrap
                transcript.run_json(f"{explain} -C ${name} --plan --format json", UPGRADE_PROSE)
            transcript.run_json(f"{explain} --from {name} --format json", UPGRADE_PROSE)
    with running(data_dir="configured", broker_listen="127.0.0.1:0", topic=["orders"], **common_options) as mock:
        transcript.variables["broker"] = mock.bootstrap_server
        transcript.run("kafka-configs --bootstrap-server $broker --topic orders --alter --add-config retention.ms=1")
    Path("constraints.toml").write_text(CONSTRAINTS)
    transcript.run_json(
        f"{explain} --from configured --config-constraints constraints.toml --format json", UPGRADE_PROSE
    )
    for arguments in (
        "--from ready",
        "--from stale_vanilla --format markdown",
        "--from missing",
        "--unknown",
        "--help",
    ):
        transcript.run(f"{explain} {arguments}")
    return transcript.results


def record_every_fault():
    """Run a client under several faults, and return the results by command line."""
    Path("client.py").write_text(CLIENT_SCRIPT)
    transcript = Transcript(CLIENT=f"{shlex.quote(sys.executable)} -S client.py {{bootstrap_controller}}")
    command = "mock-controller every-fault --seed 1 --jobs 1 --format json"
    for faults in ("delay=0.001", "drop=before,drop=after,error=NOT_CONTROLLER"):
        transcript.run_json(f"{command} --register 9990=4.0 --faults {faults} -- $CLIENT")
    # Without the registration, the client fails before any fault is injected.
    transcript.run(f"{command} -- $CLIENT")
    transcript.run(f"{command} --faults unknown -- $CLIENT")
    transcript.run(command)
    return transcript.results
