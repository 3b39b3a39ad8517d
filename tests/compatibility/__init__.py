"""Programs and data written for a release keep working. The expected values were recorded by the release itself.

To pin the next release, run these commands in a checkout of its commit, with ``R`` as the short commit id::

    python -m tests.compatibility.public_surface > tests/compatibility/surfaces/$R.json
    python -m tests.compatibility.data_directories tests/compatibility/data/$R.tar.gz
    python -m tests.compatibility.state_files > tests/compatibility/data/state-files/$R.json
    python -m tests.compatibility.loss_states > tests/compatibility/data/loss-states/$R.json
    python -m tests.compatibility.record $R

Before you record, add cases for what the release newly offers. For a new version of the state file, also store one that
fills every field, like ``FILLED_STATE`` in ``test_state_files.py``.

Then list the release and its number in ``docs/dev/releases.md``. The tests find the new files.

To add a case for a past release, copy this directory into a checkout of that release and record there, with
``PYTHONPATH=.:server``. Edit a recorded value only to correct an incorrect result, and say so in ``CHANGELOG.md``.
"""
