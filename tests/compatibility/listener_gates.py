"""Exit codes and JSON of ``kafka-upgrade health --only-listener``."""

from pathlib import Path
from typing import Any

from mockcontroller import running
from tests.compatibility.commands import CLUSTER_ID, Transcript
from tests.compatibility.upgrade_reports import record_report


def record_listener_gates() -> dict[str, Any]:
    """Return the results by command line."""
    Path("plain.properties").write_text("security.protocol=PLAINTEXT\n")
    Path("tls.properties").write_text("security.protocol=SSL\n")
    with running(release="4.2", node_id=1, broker_listen="127.0.0.1:0", cluster_id=CLUSTER_ID, seed=1) as mock:
        transcript = Transcript(MOCK=mock.bootstrap)
        check = "health -C $MOCK --node-id 1 --only-listener"
        record_report(transcript, f"{check} PLAINTEXT=plain.properties --wait 1m --stable-for 0s")
        record_report(transcript, f"{check} PLAINTEXT=tls.properties")
        transcript.run(f"kafka-upgrade {check} MISSPELLED=plain.properties")
        transcript.run(f"kafka-upgrade {check} PLAINTEXT=missing.properties")
    return transcript.results
