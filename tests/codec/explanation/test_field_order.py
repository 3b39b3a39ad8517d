"""The bundled schemas have the field order that the expansion of nested content relies on."""

from kafkaproto.contents import expand
from kafkaproto.explanation.types import fields_of
from kafkaproto.layout import nodes
from tests.support.codec.random_messages import PAIRS, get_layout


def has_nested_content(field):
    """Whether a field holds record batches or a message of the consumer protocol."""
    is_embedded = any(field.attribute == attribute for _, attribute in expand._OF_CONSUMERS)
    return isinstance(field.node, nodes.Blob) and (field.node.records or is_embedded)


def find_late_context_fields(fields):
    """Yield the path of each field that describes nested content, but follows such content in its struct."""
    content_paths = []
    for path, field, _ in fields:
        parent, _, _ = path.rpartition(".")
        follows_content = any(content_path.startswith(parent) for content_path in content_paths)
        if field.attribute in expand._CONTEXT_FIELDS and follows_content:
            yield path
        if has_nested_content(field):
            content_paths.append(path)


def test_fields_that_describe_nested_content_come_before_it():
    """Rows are expanded in one pass, which could not use a topic's name after its records."""
    content_paths = []
    for name, version in PAIRS:
        fields = list(fields_of(get_layout(name, version)))
        assert list(find_late_context_fields(fields)) == [], (name, version)
        content_paths += [path for path, field, _ in fields if has_nested_content(field)]
    assert len(content_paths) > 50, "the search misses fields with nested content"
