"""The two promises of ``docs/reference/compatibility.md``. The releases have recorded the expected values.

* ``surface.json`` and ``recorded/latest`` have the documented interfaces of the latest release. If a change removes one
  of them, delete its entry, and write the upgrade step in ``CHANGELOG.md``. The same holds for a corrected result.
* ``data`` and the other directories of ``recorded`` have the stored data of every release. They are never edited.

To pin the next release, run these commands in a checkout of its commit, with ``R`` as the short commit id::

    python -m tests.compatibility.public_surface > tests/compatibility/surface.json
    python -m tests.compatibility.data_directories tests/compatibility/data/$R.tar.gz
    python -m tests.compatibility.state_files > tests/compatibility/data/state-files/$R.json
    python -m tests.compatibility.loss_states > tests/compatibility/data/loss-states/$R.json
    python -m tests.compatibility.record $R

Before you record, add cases for what the release newly offers. For a new version of the state file, also store one that
fills every field, like ``FILLED_STATE`` in ``test_state_files.py``.

Then list the release and its number in ``docs/dev/releases.md``. The tests find the new files.
"""
