"""Exit codes and JSON of ``kafka-upgrade clients``, and of a plan with ``--client-evidence``."""

import shutil
from pathlib import Path
from typing import Any

from mockcontroller import running
from tests.compatibility.commands import CLUSTER_ID, Transcript
from tests.compatibility.upgrade_reports import UPGRADE_PROSE, record_report
from tests.support.upgrade.logs import RECORDED_CAPTURE, RECORDED_LOG, build_line


def record_clients() -> dict[str, Any]:
    """Return the results by command line."""
    shutil.copy(RECORDED_LOG, "old.log")
    shutil.copy(RECORDED_CAPTURE, "broker.pcap")
    Path("current.log").write_text(build_line(api=(0, 9)))
    Path("empty.log").touch()
    transcript = Transcript()
    for name in ("old.log", "broker.pcap", "current.log", "empty.log"):
        transcript.run_json(f"kafka-upgrade clients --release-version 4.4 --format json {name}", UPGRADE_PROSE)
    transcript.run("kafka-upgrade clients --release-version 4.4 missing.log")
    with running(release="3.9", broker_listen="127.0.0.1:0", cluster_id=CLUSTER_ID, seed=1) as mock:
        transcript.variables["MOCK"] = mock.bootstrap
        record_report(transcript, "plan -C $MOCK --release-version 4.4 --client-evidence old.log")
    return transcript.results
