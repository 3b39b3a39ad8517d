"""Runs the ``mock-broker`` command as ``python -m mockcontroller.mock_broker``."""

import sys

from mockcontroller.command.mock_broker import main

sys.exit(main())
