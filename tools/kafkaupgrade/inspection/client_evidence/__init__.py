"""Reads request logs and packet captures of any size, for the clients that a release will reject.

* ``sources`` opens a file through its compression, and lists the members of an archive.
* ``request_logs`` and ``captures`` find the rejected requests.
* ``log_blocks`` divides a log into records, ``quick_search`` removes most of them, and ``log_records`` parses one.
* ``record_fragments`` and ``server_lines`` account for the remaining text, and ``stray_bytes`` for what is no text.
* ``sightings`` groups the requests by client, and ``rejections`` finds the clients of a broker's errors.
* ``file_sets`` judges the files together, with their siblings from ``rotation``.

The files hold credentials, so nothing is kept but the fields of a `RejectedClient`. The package is apart from
``planner``, whose imports take longer than reading a large log.
"""

from kafkaupgrade.inspection.client_evidence.reading import read_client_evidence

__all__ = ["read_client_evidence"]
