"""``python -m scripts.long_forms [--name=NAME] [--entries=ARGUMENTS]``, as ``make long`` runs it."""

import sys

from scripts.drift import ROOT
from scripts.long_forms.runner import main
from scripts.long_forms.table import FORMS

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:], FORMS, ROOT))
