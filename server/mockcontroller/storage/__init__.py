"""Reads and writes the metadata log in Kafka's own file format, and reads the log of a running cluster.

* ``startup`` is the entry point. It opens a data directory, or copies another cluster's metadata.
* ``directory`` finds the files of a metadata directory.
* ``data_directory`` checks a directory before it is used, and takes the lock that ``lock`` implements.
* ``loader`` reads the newest snapshot and the log after it from a directory, and ``remote_log`` from a cluster.
* ``replay`` builds an image from their records.
* ``effective_options`` combines the log with the options of the node.
* ``recovery`` repairs what a crash left, before the log is continued.
* ``disk_log`` is the log that is written to, and ``segments`` are its files.
* ``disk_committer`` commits records once they are on the disk.
* ``snapshot_generator`` writes snapshots and removes old files.

A mock imports the modules that read and write a log only for a data directory or a copy, so that a mock in memory
starts faster. The upgrade planner also reads logs through this package.
"""

from __future__ import annotations
