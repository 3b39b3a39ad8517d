"""Java's string hash, by which Kafka orders its maps and assigns groups to partitions."""


def hash_string(text: str) -> int:
    """Return Java's ``String.hashCode`` of the text, as an unsigned 32-bit number."""
    # Java hashes UTF-16 code units, and its strings may contain unpaired surrogates.
    encoded = text.encode("utf-16-be", "surrogatepass")
    hash_code = 0
    for high_byte, low_byte in zip(encoded[::2], encoded[1::2], strict=True):
        code_unit = (high_byte << 8) | low_byte
        hash_code = (31 * hash_code + code_unit) & 0xFFFFFFFF
    return hash_code
