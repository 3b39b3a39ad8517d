"""The placeholders whose values are new in each run of an application."""

import re

INPUT_TOPIC = "{input_topic}"
OUTPUT_TOPIC = "{output_topic}"
GROUP = "{group}"
WORK_DIR = "{work_dir}"
INSTANCE = "{instance}"
INSTANCE_PLACEHOLDER = re.compile(rf"(?<!\$){re.escape(INSTANCE)}")
"""Matches ``{instance}``, which is replaced only with ``--instances``, since a command may use that text otherwise."""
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
    """Return the pattern that finds, in this argument, the placeholders whose values are new in each run.

    These placeholders are replaced only with real brokers. If the argument is an inline script with its own variable
    ``work_dir``, the pattern does not match ``{work_dir}``. The pattern never matches a shell's ``${work_dir}``.
    """
    return RUN_PLACEHOLDER if _OWN_WORK_DIR.search(argument) else _RUN_PLACEHOLDER_OR_DIRECTORY
