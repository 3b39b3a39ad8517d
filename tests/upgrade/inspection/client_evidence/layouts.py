"""The forms in which layouts and runtimes write a line of a log."""

import json
from datetime import UTC, datetime

LOCAL = datetime.fromisoformat("2026-03-04T05:06:07")
IN_UTC = LOCAL.replace(tzinfo=UTC)


def dump(**fields):
    return json.dumps(fields, separators=(",", ":")) + "\n"


def wrap_for_docker(text):
    return dump(log=text, stream="stdout", time="2026-03-04T05:06:07.123456789Z")


def indent(message):
    start, _, record = message.partition(":")
    return f"{start}:{json.dumps(json.loads(record), indent=2)}"


def split(text, size):
    return [text[start : start + size] for start in range(0, len(text), size)]


LAYOUTS = {
    "Kafka's": (lambda text: f"[2026-03-04 05:06:07,890] INFO {text} (kafka.request.logger)\n", LOCAL),
    "Strimzi's": (lambda text: f"2026-03-04 05:06:07,890 INFO {text} (kafka.request.logger) [thread-1]\n", LOCAL),
    "with a zone": (lambda text: f"2026-03-04T07:06:07.890+0200 [main] INFO - {text}\r\n", IN_UTC),
    "Log4j's DATE": (lambda text: f"04 Mar 2026 05:06:07,890 \x1b[32mINFO\x1b[m {text}\r", LOCAL),
    "without a date": (lambda text: f"05:06:07,890 INFO {text}\n", None),
    "JSON": (lambda text: dump(instant={"epochSecond": int(IN_UTC.timestamp())}, message=text), IN_UTC),
    "JSON with a trailing time": (lambda text: dump(message=text, time="2026-03-04T05:06:07Z"), IN_UTC),
    "journald": (lambda text: f"Mar 04 06:06:07 k1 java[7]: [2026-03-04 05:06:07,890] INFO {text}\n", LOCAL),
    "journald without a year": (lambda text: f"Mar 04 05:06:07 k1 java[7]: INFO {text}\n", None),
    "journald's JSON": (
        lambda text: dump(__REALTIME_TIMESTAMP=f"{IN_UTC.timestamp():.0f}000000", MESSAGE=text),
        IN_UTC,
    ),
    "Compose": (lambda text: f"kafka-1  | [2026-03-04 05:06:07,890] INFO {text}\n", LOCAL),
    "Docker": (lambda text: wrap_for_docker(f"INFO {text}\n"), IN_UTC),
    "JSON in Docker": (lambda text: wrap_for_docker(dump(message=text)), IN_UTC),
    "Kubernetes": (lambda text: f"2026-03-04T05:06:07.123456789Z stdout F INFO {text}\n", IN_UTC),
    "CSV": (lambda text: '2026-03-04 05:06:07,"{}"\n'.format(text.replace('"', '""')), LOCAL),
}


SPLITTERS = {
    "Docker": lambda parts: map(wrap_for_docker, parts),
    "Kubernetes": lambda parts: (f"2026-03-04T05:06:07Z stdout P {part.rstrip(chr(10))}\n" for part in parts),
    "journald": lambda parts: (f"Mar 04 05:06:07 k1 start.sh[7]: {part.rstrip(chr(10))}\n" for part in parts),
}
