"""Finds the limits of every broker and topic config, by passing probe values to a release's definitions."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from kafkaproto.config.limits import SWEPT_PARTS, Limits, parse_limits
from kafkaproto.protocol.releases import get_measured_version
from mockcontroller.real_kafka.tools import KafkaTools
from scripts.import_release.errors import ImportReleaseError

PROGRAM = Path(__file__).with_name("ConfigProbe.java")

_INTEGER_BITS = {"SHORT": 16, "INT": 32, "LONG": 64}
_DOUBLE_STEP = 0.001
"""How far on either side of a bound a double is probed."""
_HUGE_DOUBLE = 1e300
"""A probe beyond any plausible bound, which shows whether a double is bounded at all."""
_UNKNOWN_VALUE = "no-such-value"
"""A probe that is not among any config's choices, so a config that accepts it has no fixed choices."""

_TEXT_FORMS = {"STRING": ("{text}", "{text}.1"), "LIST": ("{text}", "{text}.1", "{text},", "{text},{text}")}
"""How a text is probed: as it is, with a suffix, and in a list also with an empty and a repeated entry."""

ConfigFacts = dict[str, Any]
"""The definition of one config, with its ``type`` and, as ``valid``, the text that its validator prints."""

ReleaseConfigs = dict[str, dict[str, ConfigFacts]]
"""The config definitions of one release, by part (such as broker or topic) and name."""

Results = Mapping[str, str | None]
"""The text that Kafka keeps for each probe, or ``None`` if it rejects the probe."""


def sweep(release: str, releases: Mapping[str, ReleaseConfigs]) -> dict[tuple[str, str], Limits]:
    """Return the limits of a release's configs, by part and name.

    Each config is probed at the limits that any of the ``releases`` prints for it.
    """
    probes = {}
    for part in SWEPT_PARTS:
        for name, facts in releases[release][part].items():
            validator_texts = [configs[part].get(name, {}).get("valid") for configs in releases.values()]
            probes[part, name] = _list_probes(facts["type"], [parse_limits(text) for text in validator_texts])

    limits = {}
    for (part, name), results in _run_probes(release, probes).items():
        try:
            limits[part, name] = _derive_limits(releases[release][part][name], results)
        except ValueError as error:
            raise ImportReleaseError(f"Kafka {release}, {part} config {name}: {error}") from None
    return limits


def _list_probes(config_type: str, printed_limits: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the values to try for a config: those around 0 and the printed bounds, or variants of its choices."""
    bounds = {0}
    choices = [_UNKNOWN_VALUE]
    for limits in printed_limits:
        bounds.update(limits[key] for key in ("min", "max") if key in limits)
        choices += limits.get("choices", ())

    if config_type in _INTEGER_BITS:
        return _list_integer_probes(bounds, bits=_INTEGER_BITS[config_type])
    if config_type == "DOUBLE":
        return _list_double_probes(bounds)
    if config_type in _TEXT_FORMS:
        return _list_text_probes(choices, _TEXT_FORMS[config_type])
    if config_type == "CLASS":
        # Any other name may be that of a plugin.
        return [""]
    return []


def _list_integer_probes(bounds: Iterable[int], *, bits: int) -> list[str]:
    limit = 2 ** (bits - 1)
    numbers = {-limit, limit - 1}
    for bound in bounds:
        # Two below the bound shows whether one below is a single special value, such as -1.
        numbers.update(range(bound - 2, bound + 2))
    return [str(number) for number in sorted(numbers) if -limit <= number < limit]


def _list_double_probes(bounds: Iterable[float]) -> list[str]:
    numbers = {-_HUGE_DOUBLE, _HUGE_DOUBLE}
    for bound in bounds:
        numbers.update((bound - _DOUBLE_STEP, bound, bound + _DOUBLE_STEP))
    return [str(number) for number in sorted(numbers)]


def _list_text_probes(choices: Sequence[str], forms: Iterable[str]) -> list[str]:
    probes = [""]
    for choice in choices:
        probes += [form.format(text=choice) for form in forms]
    probes += [choice.swapcase() for choice in choices]
    return list(dict.fromkeys(probes))


def _run_probes(release: str, probes: Mapping[tuple[str, str], Iterable[str]]) -> dict[tuple[str, str], Results]:
    """Validate all probes in one Java process, which reads and prints one line for each, with values in base64."""
    cases = []
    lines = []
    for (part, name), texts in probes.items():
        for text in texts:
            cases.append((part, name, text))
            encoded_text = base64.b64encode(text.encode()).decode()
            lines.append(f"{part}\t{name}\t{encoded_text}\n")
    process = KafkaTools(get_measured_version(release)).run(str(PROGRAM), stdin="".join(lines))
    if process.returncode:
        raise ImportReleaseError(f"Kafka {release} did not validate the probes: {process.stderr}")

    results: dict[tuple[str, str], dict[str, str | None]] = {key: {} for key in probes}
    for (part, name, text), response in zip(cases, process.stdout.splitlines(), strict=True):
        status, _, encoded_value = response.partition(" ")
        results[part, name][text] = base64.b64decode(encoded_value).decode() if status == "OK" else None
    return dict(results)


def _derive_limits(facts: ConfigFacts, results: Results) -> Limits:
    """Return the limits that the results show. A rule that no limit describes, such as an address format, gives none.

    Raises ``ValueError`` if the probes were not enough to find a numeric range.
    """
    is_accepted = {text: value is not None for text, value in results.items()}
    if facts["type"] in _INTEGER_BITS:
        return _derive_bounds({int(text): verdict for text, verdict in is_accepted.items()}, step=1)
    if facts["type"] == "DOUBLE":
        return _derive_bounds({float(text): verdict for text, verdict in is_accepted.items()}, step=_DOUBLE_STEP)
    if facts["type"] in _TEXT_FORMS:
        return _derive_text_limits(facts, results)
    # Any other type is probed with the empty text at most.
    return {} if all(is_accepted.values()) else {"empty": False}


def _derive_text_limits(facts: ConfigFacts, results: Results) -> Limits:
    """Return the limits of a string or list: its choices, and how it treats empty and repeated entries."""
    limits: Limits = {}
    valid_value = _UNKNOWN_VALUE
    if results[_UNKNOWN_VALUE] is None:
        printed_choices = parse_limits(facts["valid"]).get("choices", ())
        choices = [choice for choice in printed_choices if results[choice] is not None]
        accepts_suffixes = any(results[f"{choice}.1"] is not None for choice in choices)
        if not choices or accepts_suffixes:
            # The accepted values are not a closed set, so no list of choices describes them.
            return {}
        valid_value = choices[0]
        limits["choices"] = choices
        if results[valid_value.swapcase()] is not None:
            limits["ignore_case"] = True

    is_list = facts["type"] == "LIST"
    # The choices of a string already say whether it may be empty.
    is_string_with_choices = not is_list and "choices" in limits
    if results[""] is None and not is_string_with_choices:
        limits["empty"] = False
    if is_list and results[f"{valid_value},"] is None:
        limits["empty_entry"] = False
    drops_duplicates = is_list and results[f"{valid_value},{valid_value}"] == valid_value
    if drops_duplicates:
        limits["distinct"] = True
    return limits


def _derive_bounds(is_accepted: Mapping[float, bool], *, step: float) -> Limits:
    """Return a number's ``min``, ``max`` and special value ``also``, as far as it has them.

    An accepted number is a bound if the probe one ``step`` beyond it was rejected.
    """
    accepted = [number for number, verdict in is_accepted.items() if verdict]
    rejected = [number for number, verdict in is_accepted.items() if not verdict]
    limits: Limits = {}
    # A config may accept one special value below its range, such as -1.
    if min(accepted) + step in rejected:
        limits["also"] = min(accepted)
        accepted.remove(limits["also"])

    lowest = min(accepted)
    highest = max(accepted)
    if any(lowest < number < highest for number in rejected):
        raise ValueError("it accepts more than one range")
    if lowest - step in rejected:
        limits["min"] = lowest
    elif any(number < lowest for number in rejected):
        raise _build_unprinted_bound_error("min", lowest)
    if highest + step in rejected:
        limits["max"] = highest
    elif any(number > highest for number in rejected):
        raise _build_unprinted_bound_error("max", highest)
    return limits


def _build_unprinted_bound_error(bound_name: str, nearest: float) -> ValueError:
    return ValueError(f"its validator does not print its {bound_name}, which is near {nearest}; add it to the probes")
