"""Java's hashes, by which Kafka orders its maps and assigns groups to partitions."""

from collections.abc import Callable, Collection, Iterable
from typing import TypeVar

K = TypeVar("K")

_DEFAULT_CAPACITY = 16
_LOAD_FACTOR = 0.75


def hash_string(text: str) -> int:
    """Return Java's ``String.hashCode`` of the text, as an unsigned 32-bit number."""
    hash_code = 0
    for code_unit in _list_code_units(text):
        hash_code = (31 * hash_code + code_unit) & 0xFFFFFFFF
    return hash_code


def _list_code_units(text: str) -> Iterable[int]:
    """Return the UTF-16 code units of which a Java string consists. It may contain unpaired surrogates."""
    if text.isascii():
        return text.encode()
    encoded = text.encode("utf-16-be", "surrogatepass")
    return [(high_byte << 8) | low_byte for high_byte, low_byte in zip(encoded[::2], encoded[1::2], strict=True)]


def hash_coordinator_key(key: str) -> int:
    """Return the absolute value of the key's 32-bit Java hash code, or 0 for the lowest int, which has none."""
    unsigned_hash = hash_string(key)
    magnitude = min(unsigned_hash, 2**32 - unsigned_hash)
    return magnitude % 2**31


def count_buckets(size: int, capacity: int = _DEFAULT_CAPACITY) -> int:
    """Return the number of buckets of a ``HashMap`` that was created with this capacity, and has ``size`` keys."""
    bucket_count = 1
    while bucket_count < capacity or size > bucket_count * _LOAD_FACTOR:
        bucket_count *= 2
    return bucket_count


def choose_copy_capacity(size: int) -> int:
    """Return the capacity with which Java 17 copies a map of ``size`` keys into a new ``HashMap``."""
    return int(size / _LOAD_FACTOR) + 1


def sort_by_hash(keys: Collection[K], hash_key: Callable[[K], int], capacity: int = _DEFAULT_CAPACITY) -> list[K]:
    """Return the keys in the order of a ``HashMap`` that was created with this capacity, and got them one by one.

    Java reorders a bucket of more than eight keys. That is rare, and is left out.
    """
    if len(keys) <= 1:
        return list(keys)
    bucket_count = count_buckets(len(keys), capacity)

    def find_bucket(key: K) -> int:
        hash_code = hash_key(key)
        return (hash_code ^ (hash_code >> 16)) % bucket_count

    return sorted(keys, key=find_bucket)
