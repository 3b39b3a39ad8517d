"""An abbreviation that a release accepted selects the same option, whichever options were added since."""

import argparse

from tests.compatibility.abbreviations import resolve_option
from tests.compatibility.recordings import load_recordings
from tests.compatibility.surface import ROOT, iter_parsers


def list_abbreviated_arguments(action, prefixes):
    """List each prefix as ``--prefix 1``, and also as ``--prefix=1`` if the option takes a value."""
    forms = [[prefix, "1"] for prefix in prefixes]
    if action.nargs != 0:
        forms += [[f"{prefix}=1"] for prefix in prefixes]
    return forms


def merge_released_prefixes() -> dict[tuple[str, str], set[str]]:
    """Return the prefixes of all releases by command and option, so that each is parsed only once."""
    merged: dict[tuple[str, str], set[str]] = {}
    for commands in load_recordings("abbreviations").values():
        for command, options in commands.items():
            for option, prefixes in options.items():
                merged.setdefault((command, option), set()).update(prefixes.split())
    return merged


def test_abbreviations_select_the_same_options():
    parsers = {command: rest for command, *rest in iter_parsers(ROOT)}
    broken = []
    for (command, option), prefixes in merge_released_prefixes().items():
        outermost, subcommands, parser = parsers[command]
        forms = list_abbreviated_arguments(parser._option_string_actions[option], sorted(prefixes))
        lost = [form for form in forms if option not in resolve_option(outermost, [*subcommands, *form])]
        broken += [f"{command} {form[0]} no longer selects {option}" for form in lost]
    assert not broken, "\n".join(broken)


def test_ambiguous_abbreviation_selects_nothing():
    parser = argparse.ArgumentParser()
    parser.add_argument("--count")
    assert resolve_option(parser, ["--co", "1"]) == ("--count",)
    parser.add_argument("--colour")
    assert resolve_option(parser, ["--co", "1"]) == ()
