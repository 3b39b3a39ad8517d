"""Values at and beyond the limits of the wire types and of JSON."""

import math

_LIMITS = [sign * 2**bits + step for bits in (7, 15, 31, 63) for sign in (1, -1) for step in (-1, 0)]
_NUMBERS = [*_LIMITS, -1, 0, 1, 10**400, -(10**400), 5e-324, 0.5, 1e308, math.inf, -math.inf, math.nan]
_STRINGS = ["", " ", "1", "\0", "\ud800", "x" * 32_767, "x" * 32_768, "é" * 16_384]
BOUNDARY_VALUES = [*_NUMBERS, *_STRINGS, None, True, False, [], [[]], {}, {"": None}]
