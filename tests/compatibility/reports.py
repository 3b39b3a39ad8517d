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
CLIENT = f"""\
import socket, sys
host, port = sys.argv[1].split(",")[0].split(":")
with socket.create_connection((host, int(port))) as connection:
    connection.sendall(bytes.fromhex("{FRAME}"))
    error_code = connection.makefile("rb").read(15)[13:]
sys.exit(error_code != bytes(2))
"""


def record_explain_upgrade():
    transcript = Transcript()
    explain = "mock-controller explain-upgrade --release-version 4.2"
    shared = {"release": "4.2", "metadata_version": "4.0", "cluster_id": CLUSTER_ID, "seed": 1}
    with reserve_address() as stale:
        clusters = {
            "ready": {},
            "current": {"metadata_version": "4.2"},
            "static": {"quorum": "static"},
            "old_release": {"release": "4.0"},
            "stale_patched": {"register": [f"9990=4.0@{stale}"]},
            "stale_vanilla": {"register": [f"9990=4.0@{stale}"], "behaviour": "vanilla"},
        }
        for name, options in clusters.items():
            with running(data_dir=name, **shared | options) as mock:
                transcript.variables[name] = mock.bootstrap
                transcript.run_json(f"{explain} -C ${name} --plan --format json", UPGRADE_PROSE)
            transcript.run_json(f"{explain} --from {name} --format json", UPGRADE_PROSE)
    with running(data_dir="configured", broker_listen="127.0.0.1:0", topic=["orders"], **shared) as mock:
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
    Path("client.py").write_text(CLIENT)
    transcript = Transcript(CLIENT=f"{shlex.quote(sys.executable)} -S client.py {{bootstrap_controller}}")
    command = "mock-controller every-fault --seed 1 --jobs 1 --format json"
    for faults in ("delay=0.001", "drop=before,drop=after,error=NOT_CONTROLLER"):
        transcript.run_json(f"{command} --register 9990=4.0 --faults {faults} -- $CLIENT")
    # Without the registration, the client fails before any fault is injected.
    transcript.run(f"{command} -- $CLIENT")
    transcript.run(f"{command} --faults unknown -- $CLIENT")
    transcript.run(command)
    return transcript.results
