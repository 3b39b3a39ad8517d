"""Reads and writes the metadata log on a disk, in the same files as Kafka. Also reads that of a running cluster.

* ``startup`` is where a start begins. It opens a data directory, or copies another cluster's metadata.
* ``directory`` finds the files of a metadata directory.
* ``data_directory`` checks and locks a directory before it is used; ``lock`` is that lock.
* ``loader`` reads the newest snapshot and the log after it from a directory, and ``remote_log`` from a cluster.
* ``replay`` makes an image of them.
* ``effective_options`` combines the log with the options of the node.
* ``recovery`` repairs what a crash left, before the log is continued.
* ``disk_log`` is the log that is written to, and ``segments`` are its files.
* ``disk_committer`` commits records once they are on the disk.
* ``snapshot_generator`` writes snapshots and removes old files.

This package is imported only for a data directory or a copy, so that a mock in memory starts faster.
"""

from __future__ import annotations
