"""Generates the source that reads tag sections.

A *tag section* ends each struct of a flexible version: a count, then the tag, size and value of each tagged field.

If any version of the struct defines tags, its section gets a generated function. All others use one in ``runtime``.

The generated code reads ``data`` at the offset ``o`` plus a constant distance. A section's function calls it ``d``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from kafkaproto.backends.compiler import runtime
from kafkaproto.backends.compiler.source import MOST_TAGS, TooDeep
from kafkaproto.layout import nodes

if TYPE_CHECKING:
    from kafkaproto.backends.compiler.decoder import Reader


def tag_section(reader: Reader, struct: str, section: nodes.TagSection, target: str, count: str) -> None:
    """Emit the lines that read the tagged fields of a struct, if it has any.

    ``struct`` is the struct's name. ``target`` and ``count`` name generated variables: the object that gets the fields,
    and the first byte of the number of tagged fields.
    """
    source = reader.source
    # ``elsewhere`` has the tags that only other versions define.
    has_tags_in_any_version = bool(section.fields or section.elsewhere)
    with source.open_block(f"if {count}:"):
        if not has_tags_in_any_version:
            call = f"{source.bind_global(runtime.unknown_tags)}(data, o, {reader.distance}, {count})"
            source.add_line(f"{target}.unknown_tagged_fields, o = {call}")
        else:
            name = _define_section_reader(reader, struct, section)
            source.add_line(f"o = {name}(data, o, {reader.distance}, {count}, {target})")


def _define_section_reader(reader: Reader, struct_name: str, section: nodes.TagSection) -> str:
    """Return the name of the function that reads this section into an object, which is generated on first use."""
    # Each tag needs an ``elif`` branch, and Python limits those. TooDeep leaves the message to the reference codec.
    if len(section.fields) + len(section.elsewhere) > MOST_TAGS:
        raise TooDeep
    source = reader.source
    name = f"tags_of_{struct_name}"
    suffix = 1
    # Two structs of one name may have different sections.
    while source.sections.get(name, section) != section:
        suffix += 1
        name = f"tags_of_{struct_name}_{suffix}"
    if name not in source.sections:
        source.sections[name] = section
        with source.open_function(f"{name}(data, o, d, count, item)"):
            section_reader = reader.create_sibling(source)
            # The prologue has the setup lines that the body needs, such as ``size = len(data)``.
            with section_reader.collect_prologue():
                _write_section_body(section_reader, section)
    return name


def _write_section_body(reader: Reader, section: nodes.TagSection) -> None:
    """Emit the body of a section's function: a loop over the tagged fields, with one branch per defined tag."""
    source = reader.source
    # The first two are parameters of the function, as is ``d``, the distance of the section from ``o``.
    item = source.allocate_local("item")
    count = source.allocate_local("count")
    tag = source.allocate_local("tag")
    length = source.allocate_local("length")
    unknown = source.allocate_local("unknown")

    # A first byte above 127 starts a varint of several bytes.
    with source.open_block(f"if {count} > 127:"):
        source.add_line(f"{count}, o = {source.bind_global(runtime.long_tag_count)}(data, o, d, {count})")
    source.add_line("o += d")
    source.add_line(f"{unknown} = []")
    with source.open_block(f"for _ in range({count}):"):
        source.add_line(f"{tag}, {length}, o = {source.bind_global(runtime.tag_head)}(data, o)")
        branch = "if"
        for tagged in section.fields:
            with source.open_block(f"{branch} {tag} == {tagged.tag}:"):
                reader.read_field(tagged.field, item)
                # Move ``o`` past the value. The declared size of a known tag is not used.
                reader.flush_and_advance()
            branch = "elif"
        # Kafka rejects a tag that only other versions of the struct define.
        for foreign_tag in sorted(section.elsewhere):
            with source.open_block(f"{branch} {tag} == {foreign_tag}:"):
                source.add_line("raise Refused")
            branch = "elif"
        with source.open_block("else:"):
            source.add_line(f"{unknown}.append({source.bind_global(runtime.unknown_tag)}(data, o, {tag}, {length}))")
            source.add_line(f"o += {length}")
    source.add_line(f"{item}.unknown_tagged_fields = tuple({unknown})")
    # The caller goes on reading at ``o`` plus its distance, whether or not it called this function.
    source.add_line("return o - d")
