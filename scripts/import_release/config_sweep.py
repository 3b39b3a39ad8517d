"""Finds the limits of every broker and topic config, by giving probe values to a release's definitions."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from kafkaproto.config.limits import SWEPT_PARTS, parse_limits
from kafkaproto.protocol.releases import get_measured_version
from mockcontroller.real_kafka.tools import KafkaTools
from scripts.import_release.errors import ImportReleaseError

PROGRAM = Path(__file__).with_name("ConfigProbe.java")

_BITS = {"SHORT": 16, "INT": 32, "LONG": 64}
_DOUBLE_STEP = 0.001
_NONSENSE = "no-such-value"

Results = Mapping[str, str | None]
"""The text that Kafka keeps for each probe, or ``None`` if it rejects it."""


def sweep(release: str, facts: Mapping[str, Any]) -> dict[tuple[str, str], dict[str, Any]]:
    """The limits by part and name. ``facts`` has the definitions of all releases, whose limits are all probed."""
    probes = {}
    for part in SWEPT_PARTS:
        for name, fact in facts[release][part].items():
            printed = [parse_limits(each[part].get(name, {}).get("valid")) for each in facts.values()]
            probes[part, name] = _list_probes(fact, printed)
    results = _run_probes(release, probes)
    limits = {}
    for (part, name), values in results.items():
        try:
            limits[part, name] = _derive_limits(facts[release][part][name], values)
        except ValueError as error:
            raise ImportReleaseError(f"Kafka {release}, {part} config {name}: {error}") from None
    return limits


def _list_probes(fact: Mapping[str, Any], printed: Sequence[Mapping[str, Any]]) -> list[str]:
    kind = fact["type"]
    bounds = {0, *(limits[key] for limits in printed for key in ("min", "max") if key in limits)}
    if kind in _BITS:
        limit = 1 << _BITS[kind] - 1
        numbers = {-limit, limit - 1, *(bound + step for bound in bounds for step in (-2, -1, 0, 1))}
        return [str(number) for number in sorted(numbers) if -limit <= number < limit]
    if kind == "DOUBLE":
        steps = (-_DOUBLE_STEP, 0, _DOUBLE_STEP)
        return list(map(str, sorted({-1e300, 1e300, *(bound + step for bound in bounds for step in steps)})))
    if kind == "CLASS":
        # Any name may be that of a plugin.
        return [""]
    words = [_NONSENSE, *(choice for limits in printed for choice in limits.get("choices", ()))]
    forms = {"STRING": ("{}", "{}.1"), "LIST": ("{}", "{}.1", "{},", "{0},{0}")}.get(kind, ())
    probes = [form.format(word) for word in words for form in forms]
    return list(dict.fromkeys(["", *probes, *map(str.swapcase, words)])) if forms else []


def _run_probes(release: str, probes: Mapping[tuple[str, str], Iterable[str]]) -> dict[tuple[str, str], Results]:
    questions = [(key, text) for key, texts in probes.items() for text in texts]
    lines = [f"{part}\t{name}\t{base64.b64encode(text.encode()).decode()}\n" for (part, name), text in questions]
    done = KafkaTools(get_measured_version(release)).run(str(PROGRAM), stdin="".join(lines))
    if done.returncode:
        raise ImportReleaseError(f"Kafka {release} did not validate the probes: {done.stderr}")
    results: dict[tuple[str, str], dict[str, str | None]] = {key: {} for key in probes}
    for (key, text), response in zip(questions, done.stdout.splitlines(), strict=True):
        status, _, kept = response.partition(" ")
        results[key][text] = base64.b64decode(kept).decode() if status == "OK" else None
    return dict(results)


def _derive_limits(fact: Mapping[str, Any], results: Results) -> dict[str, Any]:
    """A rule that no limit describes, such as the form of an address, gives none. Raises ``ValueError``."""
    if fact["type"] in _BITS:
        return _derive_bounds({int(text): kept is not None for text, kept in results.items()}, 1)
    if fact["type"] == "DOUBLE":
        return _derive_bounds({float(text): kept is not None for text, kept in results.items()}, _DOUBLE_STEP)
    if _NONSENSE not in results:
        return {"empty": False} if None in results.values() else {}
    limits: dict[str, Any] = {}
    word = _NONSENSE
    if results[_NONSENSE] is None:
        choices = [choice for choice in parse_limits(fact["valid"]).get("choices", ()) if results[choice] is not None]
        if not choices or any(results[f"{choice}.1"] is not None for choice in choices):
            return {}
        word = choices[0]
        limits["choices"] = choices
        if results[word.swapcase()] is not None:
            limits["ignore_case"] = True
    is_list = fact["type"] == "LIST"
    if results[""] is None and (is_list or not limits):
        limits["empty"] = False
    if is_list and results[f"{word},"] is None:
        limits["empty_entry"] = False
    if is_list and results[f"{word},{word}"] == word:
        limits["distinct"] = True
    return limits


def _derive_bounds(is_accepted: Mapping[float, bool], step: float) -> dict[str, Any]:
    accepted = [number for number, verdict in is_accepted.items() if verdict]
    rejected = [number for number, verdict in is_accepted.items() if not verdict]
    limits = {}
    if min(accepted) + step in rejected:
        limits["also"] = min(accepted)
        accepted.remove(limits["also"])
    lowest, highest = min(accepted), max(accepted)
    if any(lowest < number < highest for number in rejected):
        raise ValueError("it accepts more than one range")
    for key, bound, beyond in (("min", lowest, lowest - step), ("max", highest, highest + step)):
        if beyond in rejected:
            limits[key] = bound
        elif any((number < bound) if key == "min" else (number > bound) for number in rejected):
            raise ValueError(f"its validator does not print its {key}, which is near {bound}; add it to the probes")
    return limits
