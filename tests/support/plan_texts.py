"""Reads the text of a plan."""

import re

MAX_WORDS = 250
"""The limit for the plan of a healthy cluster, as `count_words` counts."""

_COMMAND = re.compile(r" +(kafka-[a-z-]+ (\S+ )?--(bootstrap|alter)|printf |# (re)?start node )")


def unwrap(text):
    """Join all lines, so that a sentence is found wherever it was wrapped."""
    return " ".join(text.split())


def is_command(line):
    return _COMMAND.match(line) is not None


def count_words(text):
    """Count all words, including bullets, except for commands, the node table and the first line of each note."""
    count = 0
    section = None
    for line in text.splitlines():
        if line and not line.startswith(" "):
            section = line
        elif is_command(line) or section == "Nodes" or (section == "Upgrade notes" and line.startswith("  - ")):
            continue
        count += len(line.split())
    return count
