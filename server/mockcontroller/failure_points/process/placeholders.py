"""The placeholders whose values are new in each run of an application."""

import re

INPUT_TOPIC = "{input_topic}"
OUTPUT_TOPIC = "{output_topic}"
GROUP = "{group}"
WORK_DIR = "{work_dir}"
INSTANCE = "{instance}"
INSTANCE_PLACEHOLDER = re.compile(rf"(?<!\$){re.escape(INSTANCE)}")
"""It is replaced only with ``--instances``, since a command may have that text for a purpose of its own."""
RUN_PLACEHOLDER = re.compile("|".join(map(re.escape, (INPUT_TOPIC, OUTPUT_TOPIC, GROUP))))
_RUN_PLACEHOLDER_OR_DIRECTORY = re.compile(rf"{RUN_PLACEHOLDER.pattern}|(?<!\$){re.escape(WORK_DIR)}")
_OWN_WORK_DIR = re.compile(
    r"""
    (?<! [-\w.] ) work_dir \s* [:=] (?! [^\n;]* \{work_dir\} )  # an assignment of another value
    | \b (?: as | for ) \s work_dir \b
    | \b def \s \w+ \( [^)]* \b work_dir \b
    """,
    re.VERBOSE,
)


def select_run_placeholders(argument: str) -> re.Pattern[str]:
    """Return the pattern of the placeholders whose values are new in each run, which needs real brokers.

    An inline script may have a variable ``work_dir`` of its own. That is left alone, as is a shell's ``${work_dir}``.
    """
    return RUN_PLACEHOLDER if _OWN_WORK_DIR.search(argument) else _RUN_PLACEHOLDER_OR_DIRECTORY
