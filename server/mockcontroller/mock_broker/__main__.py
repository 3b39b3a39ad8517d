"""``python -m mockcontroller.broker``: the command ``mock-broker``."""

import sys

from mockcontroller.command.mock_broker import main

sys.exit(main())
