"""Reads the files of ``kafkaproto fixtures``, as a project in another language would."""

import json

from kafkaproto.fixtures.files import KEY_94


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
