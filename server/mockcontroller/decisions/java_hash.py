"""Java's string hash, by which Kafka orders its maps and assigns groups to partitions."""


def hash_string(text: str) -> int:
    """``String.hashCode`` as an unsigned 32-bit number."""
    value, units = 0, text.encode("utf-16-be", "surrogatepass")
    for high, low in zip(units[::2], units[1::2], strict=True):
        value = (31 * value + (high << 8 | low)) & 0xFFFFFFFF
    return value
