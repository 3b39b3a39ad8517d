"""The hash by which Kafka's Java producer chooses the partition of a key. Joins in Kafka Streams rely on it."""

_SEED = 0x9747B28C
_MULTIPLIER = 0x5BD1E995
_WORD_BYTES = 4


def hash_key(key: bytes) -> int:
    """Return the key's 32-bit MurmurHash2, without its highest bit."""
    state = _SEED ^ len(key)
    for start in range(0, len(key), _WORD_BYTES):
        chunk = key[start : start + _WORD_BYTES]
        word = int.from_bytes(chunk, "little")
        if len(chunk) == _WORD_BYTES:
            word = _multiply(word)
            state = _multiply(state) ^ _multiply(word ^ word >> 24)
        else:
            state = _multiply(state ^ word)
    state = _multiply(state ^ state >> 13)
    return (state ^ state >> 15) % 2**31


def _multiply(word: int) -> int:
    return word * _MULTIPLIER % 2**32
