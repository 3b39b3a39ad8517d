"""Unpacks the archives that the tests come with."""

import tarfile


def extract_archive(path, directory):
    with tarfile.open(path) as archive:
        # Python has extraction filters only from 3.11.4 on, and warns without one from 3.12 on.
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(directory)
