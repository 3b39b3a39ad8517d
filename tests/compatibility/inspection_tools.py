"""Exit codes and JSON of the ``kafkaproto`` command."""

import shutil
import struct
import tarfile
from pathlib import Path

from crc32c import crc32c

from tests.compatibility.commands import FRAME, Transcript
from tests.support.paths import ROOT

EXPLANATION_PROSE = ("subject", "note", "reason")
"""The JSON keys with text for people, which may change between releases."""


def extract_segment():
    """Return a metadata log segment from the recorded data directories."""
    with tarfile.open(Path(__file__).with_name("data") / "8f7c9ce.tar.gz") as archive:
        return archive.extractfile("./marker/__cluster_metadata-0/00000000000000000000.log").read()


def record_inspection_tools():
    """Copy sample files into the working directory, run each subcommand, and return the results by command line."""
    segment = Path("00000000000000000000.log")
    segment.write_bytes(extract_segment())
    shutil.copy(ROOT / "tests/golden/captures/ethernet.pcap.gz", "capture.pcap.gz")
    shutil.copy(ROOT / "tests/support/user_files/data/kafka-3.9.pcap", "exchanges.pcap")
    transcript = Transcript()
    record_json_output(transcript, segment)
    record_text_output(transcript, segment)
    record_exit_codes(transcript)
    return transcript.results


def record_json_output(transcript, segment):
    for arguments in (
        "decode UnregisterControllerRequest 0 0000270600",
        f"decode --request-frame {FRAME}",
        f"decode --overlay decommission --request-frame {FRAME}",
        f"explain --json --request-frame {FRAME}",
        "explain --json UnregisterControllerRequest 0 00002706",
        "explain --json --file capture.pcap.gz",
        "explain --json --file exchanges.pcap",
        "schemas show --json UnregisterControllerRequest",
        "schemas diff --json bundled bundled+decommission",
        f"dump-log --json --cluster-metadata-decoder --max-bytes 1000 --files {segment}",
    ):
        transcript.run_json(f"kafkaproto {arguments}", EXPLANATION_PROSE)
    transcript.run_json("kafkaproto schemas list --json")
    # The list grows with each Kafka release, so a few entries stand for it.
    listing = transcript.results["kafkaproto schemas list --json"]
    (definitions,) = listing["stdout"]
    listing["stdout"] = [entry for entry in definitions if entry["name"].startswith("UnregisterController")]


def record_text_output(transcript, segment):
    for arguments in (
        """encode UnregisterControllerRequest 0 '{"controllerId": 9990}'""",
        "encode --frame --base64 --correlation-id 7 --client-id me ApiVersionsRequest 0 {}",
        f"dump-log --cluster-metadata-decoder --max-bytes 1000 --files {segment}",
    ):
        transcript.run_text(f"kafkaproto {arguments}")


def record_exit_codes(transcript):
    for arguments in (
        "--help",
        "--version",
        "--unknown",
        "completion bash",
        "completion unknown",
        "wireshark",
        "kafka-storage random-uuid",
        "decode UnregisterControllerRequest 0 00",
        "decode UnknownRequest 0 00",
        """encode UnregisterControllerRequest 0 '{"controllerId": "text"}'""",
        "explain --file missing.pcap",
        "schemas show UnknownRequest",
        "dump-log --files 00000000000000000001.log",
        "dump-log --unknown",
        "tap",
    ):
        transcript.run(f"kafkaproto {arguments}")


def record_producer_state() -> dict[str, object]:
    """Dump a producer snapshot and a transaction index, intact and truncated. Each has one entry."""
    # The count, and then the id, epoch, last sequence, last offset, offset delta, timestamp, coordinator epoch and
    # the first offset of the open transaction.
    producers = struct.pack(">iqhiqiqiq", 1, 7, 2, 14, 24, 4, 1000, 3, 20)
    contents = {
        "snapshot": struct.pack(">hI", 1, crc32c(producers)) + producers,
        # The version, producer id, first offset, last offset and last stable offset.
        "txnindex": struct.pack(">hqqqq", 0, 7, 10, 15, 16),
    }
    transcript = Transcript()
    for suffix, content in contents.items():
        path = Path(f"00000000000000000000.{suffix}")
        path.write_bytes(content)
        transcript.run_json(f"kafkaproto dump-log --json --files {path}")
        transcript.run_text(f"kafkaproto dump-log --files {path}")
        path.write_bytes(content[:-1])
        transcript.run(f"kafkaproto dump-log {path}")
    return transcript.results
