"""Prints the runtime dependencies, pinned to the lowest versions that pyproject.toml allows."""

import sys
import tomllib
from pathlib import Path


def main() -> None:
    """Print one requirement per line, or exit with an error if one has no lower bound."""
    pyproject = Path(__file__).parents[1] / "pyproject.toml"
    project = tomllib.loads(pyproject.read_text("utf-8"))["project"]
    # The quick tests don't use the extra "kerberos", which needs a compiler.
    for group in (project["dependencies"], project["optional-dependencies"]["control"]):
        for requirement in group:
            if ">=" not in requirement:
                sys.exit(f"pyproject.toml: {requirement} has no lower bound")
            print(requirement.replace(">=", "=="))


if __name__ == "__main__":
    main()
