"""Reads the files of ``kafkaproto fixtures``, as a project in another language would."""

import json

from kafkaproto.fixtures.files import KEY_94

LABELS = ("arbitraryFields", "interBrokerFields", "nullDiffersFromEmpty", "mayLose", "largeAllocation")
JSON_TYPES = {
    **dict.fromkeys(["int8", "int16", "uint16", "int32", "uint32"], (int,)),
    **dict.fromkeys(["int64", "uuid", "string", "bytes", "records"], (str,)),
    "bool": (bool,),
    "float64": (float, str),
}


def read_documents(directory):
    """Read every file with vectors or exchanges, by its path in the directory."""
    paths = sorted(directory.rglob("*.json"))
    return {
        path.relative_to(directory).as_posix(): json.loads(path.read_text("ascii"))
        for path in paths
        if not path.name.endswith(".schema.json")
    }


KEY_94_DOCUMENTS = read_documents(KEY_94)
KEY_94_EXCHANGES = {exchange["name"]: exchange for exchange in KEY_94_DOCUMENTS["exchanges.json"]["exchanges"]}


def list_vectors(documents, section):
    """List each document with each of its ``valid`` or ``invalid`` vectors."""
    return [(document, vector) for document in documents.values() for vector in document.get(section, ())]


def name_vector(document, vector):
    return f"{document['name']}-v{vector['version']}-{vector['name']}"


def find_valid_vector(document, name, version):
    (match,) = [vector for vector in document["valid"] if vector["name"] == name and vector["version"] == version]
    return match


def has_label(vector):
    return any(key in vector for key in LABELS)


def check_field_types(document):
    """Assert that each value and header has the fields that ``fieldTypes`` lists, in their order and of their types."""
    for vector in document.get("valid", ()):
        (types,) = [entry for entry in document["fieldTypes"] if entry["version"] == vector["version"]]
        _check_struct(types["fields"], vector["value"])
        _check_struct(types.get("headerFields", []), vector.get("header", {}))


def _check_struct(fields, struct):
    present_fields = [field for field in fields if "tag" not in field or field["name"] in struct]
    assert [name for name in struct if name != "_unknownTaggedFields"] == [field["name"] for field in present_fields]
    for field in present_fields:
        value = struct[field["name"]]
        if value is None:
            assert field["nullable"]
            continue
        for element in value if "array" in field else [value]:
            if field["type"] == "struct":
                _check_struct(field["fields"], element)
            else:
                assert type(element) in JSON_TYPES[field["type"]]
