"""Keeps a mock's metadata log in Kafka's own file format, or starts it from a copy of another cluster's.

* ``startup`` is the entry point. It opens a data directory, or copies another cluster's metadata.
* ``copied_secrets`` replaces the secrets in a copy.
* ``data_directory`` checks a directory before it is used, and takes the lock that ``lock`` implements.
* ``effective_options`` combines the log with the options of the node.
* ``recovery`` repairs what a crash left, before the log is continued.
* ``disk_log`` is the log that is written to, and ``segments`` are its files.
* ``disk_committer`` commits records once they are on the disk.
* ``high_watermark`` tells the next start which records are committed.
* ``snapshot_generator`` writes snapshots and removes old files.

A mock imports the modules that read and write a log only for a data directory or a copy, so that a mock in memory
starts faster. ``kafkaproto.kraft.log_reading`` reads the files.
"""

from __future__ import annotations
