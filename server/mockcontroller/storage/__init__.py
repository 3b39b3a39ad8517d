"""Reads and writes the metadata log on a disk, in the same files as Kafka. Also reads that of a running cluster.

* ``opening`` is where a start begins. It opens a data directory, or copies another cluster's metadata.
* ``directory`` finds the files of a metadata directory.
* ``taking`` checks and locks a directory before it is used; ``lock`` is that lock.
* ``loading`` reads the newest snapshot and the log after it from a directory, and ``live`` from a running cluster.
* ``replaying`` makes an image of them.
* ``settling`` combines what the log says with the options of the node.
* ``recovering`` repairs what a crash left, before the log is continued.
* ``disk_log`` is the log that is written to, and ``segments`` are its files.
* ``committing`` commits records once they are on the disk.
* ``snapshots`` writes snapshots, and has old files removed.

This package is imported only for a data directory or a copy, so that a mock in memory starts faster.
"""

from __future__ import annotations
