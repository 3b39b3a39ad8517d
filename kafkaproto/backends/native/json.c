/* Message objects <-> Kafka's JSON form, as dicts and lists.  kafkaproto/jsonform.py defines the form.
 * Each function returns a new object, or NULL if it rejects the value. */
#include "values.h"

#include <math.h>

static const char STANDARD[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
static const char URL_SAFE[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
enum { UUID_DIGITS = 22 };

/* Writes four digits, with padding, for every three bytes. */
static void encode_base64(char *to, const uint8_t *p, Py_ssize_t size, const char *digits) {
    for (; size > 0; p += 3, size -= 3) {
        uint32_t bits = (uint32_t)(p[0] << 16 | (size > 1 ? p[1] << 8 : 0) | (size > 2 ? p[2] : 0));
        *to++ = digits[bits >> 18];
        *to++ = digits[bits >> 12 & 63];
        *to++ = size > 1 ? digits[bits >> 6 & 63] : '=';
        *to++ = size > 2 ? digits[bits & 63] : '=';
    }
}

/* Writes size * 3 / 4 bytes from digits without padding.  Returns 0 for an invalid digit. */
static int decode_base64(uint8_t *to, const char *p, Py_ssize_t size, const char *digits) {
    uint8_t values[256];
    memset(values, 64, sizeof values);
    for (uint8_t i = 0; i < 64; i++) values[(uint8_t)digits[i]] = i;
    uint32_t bits = 0;
    for (Py_ssize_t i = 0; i < size; i++) {
        uint8_t value = values[(uint8_t)p[i]];
        if (value == 64) return 0;
        bits = (bits & 63) << 6 | value;
        if (i & 3) *to++ = (uint8_t)(bits >> (6 - 2 * (i & 3)));
    }
    return 1;
}

static PyObject *uuid_to_json(const State *state, PyObject *value) {
    uint8_t bytes[16];
    char text[24];
    if (!write_uuid(state, bytes, value)) return NULL;
    encode_base64(text, bytes, sizeof bytes, URL_SAFE);
    return PyUnicode_FromStringAndSize(text, UUID_DIGITS);
}

static PyObject *uuid_from_json(const State *state, PyObject *value) {
    uint8_t bytes[16];
    Py_ssize_t size;
    const char *text = PyUnicode_CheckExact(value) ? PyUnicode_AsUTF8AndSize(value, &size) : NULL;
    return text && size == UUID_DIGITS && decode_base64(bytes, text, size, URL_SAFE) ? read_uuid(state, bytes) : NULL;
}

static PyObject *blob_to_json(PyObject *value) {
    Py_buffer view;
    if (!is_blob(value) || PyObject_GetBuffer(value, &view, PyBUF_SIMPLE) < 0) return NULL;
    Py_ssize_t size = (view.len + 2) / 3 * 4;
    char *text = PyMem_Malloc((size_t)size);
    if (text) encode_base64(text, view.buf, view.len, STANDARD);
    PyBuffer_Release(&view);
    if (!text) return PyErr_NoMemory();
    PyObject *made = PyUnicode_FromStringAndSize(text, size);
    PyMem_Free(text);
    return made;
}

static PyObject *blob_from_json(PyObject *value) {
    Py_ssize_t size;
    const char *text = PyUnicode_CheckExact(value) ? PyUnicode_AsUTF8AndSize(value, &size) : NULL;
    if (!text || size % 4) return NULL;
    for (int padding = 0; padding < 2 && size && text[size - 1] == '='; padding++) size--;
    PyObject *made = PyBytes_FromStringAndSize(NULL, size / 4 * 3 + size % 4 * 3 / 4);
    if (made && !decode_base64((uint8_t *)PyBytes_AsString(made), text, size, STANDARD)) Py_CLEAR(made);
    return made;
}

static PyObject *convert(const State *state, const Node *node, PyObject *value, int to_json);

static PyObject *convert_array(const State *state, const Node *element, PyObject *value, int to_json) {
    Items items;
    if (!items_of(value, &items) || !(to_json || items.in_list)) return NULL;
    PyObject *list = PyList_New(items.count);
    for (Py_ssize_t i = 0; list && i < items.count; i++) {
        PyObject *converted = convert(state, element, item(&items, i), to_json);
        if (converted) PyList_SetItem(list, i, converted);
        else Py_CLEAR(list);
    }
    return list && element->kind <= BLOB ? untracked(list) : list;
}

static PyObject *convert(const State *state, const Node *node, PyObject *value, int to_json) {
    uint8_t bytes[8];
    if (!value) return NULL; /* a deleted attribute */
    if (value == Py_None) return node->nullable ? kept(value) : NULL;
    switch (node->kind) {
    case BOOL: return PyBool_Check(value) ? kept(value) : NULL;
    case FLOAT64: return PyFloat_CheckExact(value) && isfinite(PyFloat_AsDouble(value)) ? kept(value) : NULL;
    case TEXT: return PyUnicode_CheckExact(value) ? kept(value) : NULL;
    case UUID: return to_json ? uuid_to_json(state, value) : uuid_from_json(state, value);
    case BLOB: return to_json ? blob_to_json(value) : blob_from_json(value);
    case ARRAY: return convert_array(state, node->element, value, to_json);
    case NULLABLE_STRUCT:
    case STRUCT: return (to_json ? struct_to_json : struct_from_json)(state, node->of, value);
    case REST: return NULL;
    default:
        if (!write_integer(bytes, node->kind, value)) return NULL;
        if (PyLong_CheckExact(value)) return kept(value);
        return to_json ? PyLong_FromLongLong(PyLong_AsLongLong(value)) : NULL; /* an IntEnum, such as an error code */
    }
}

static int add_field(const State *state, PyObject *form, const Field *field, PyObject *object) {
    PyObject *value = convert(state, &field->node, SLOT(object, field->at), 1);
    int added = value && PyDict_SetItem(form, field->json_name, value) == 0;
    Py_XDECREF(value);
    return added;
}

/* The form omits unknown tagged fields.  They are an error only if they are malformed, or the version has no tags. */
static int may_omit(const State *state, const Struct *s, PyObject *unknown) {
    Items items;
    if (unknown == state->no_items) return 1;
    if (!unknown || !items_of(unknown, &items) || (items.count && !s->flexible)) return 0;
    for (Py_ssize_t i = 0; i < items.count; i++)
        if (!is_unknown_tag(state, item(&items, i))) return 0;
    return 1;
}

PyObject *struct_to_json(const State *state, const Struct *s, PyObject *object) {
    if (Py_TYPE(object) != s->type || !s->unknown_at || !may_omit(state, s, SLOT(object, s->unknown_at))) return NULL;
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        const Field *field = &s->absent.items[i];
        if (!field->ignorable && is_blank(state, field, SLOT(object, field->at)) != 1) return NULL;
    }
    PyObject *form = PyDict_New();
    for (Py_ssize_t i = 0; form && i < s->fields.count; i++)
        if (!add_field(state, form, &s->fields.items[i], object)) Py_CLEAR(form);
    for (Py_ssize_t i = 0; form && i < s->tagged.count; i++) {
        const Field *field = &s->tagged.items[i];
        int blank = is_blank(state, field, SLOT(object, field->at));
        if (blank < 0 || (!blank && !add_field(state, form, field, object))) Py_CLEAR(form);
    }
    return form;
}

/* The search starts at `expected`, since keys usually come in the order of the fields. */
static const Field *find_key(const Struct *s, PyObject *key, Py_ssize_t expected) {
    Py_ssize_t count = s->fields.count + s->tagged.count;
    for (Py_ssize_t tried = 0, i = expected; tried < count; tried++, i++) {
        if (i >= count) i = 0;
        const Field *field = i < s->fields.count ? &s->fields.items[i] : &s->tagged.items[i - s->fields.count];
        if (!PyUnicode_Compare(key, field->json_name)) return field;
    }
    return NULL;
}

static int fill_defaults(const State *state, const Fields *fields, PyObject *made) {
    for (Py_ssize_t i = 0; i < fields->count; i++) {
        const Field *field = &fields->items[i];
        if (!SLOT(made, field->at) && !(SLOT(made, field->at) = blank_value(state, field))) return 0;
    }
    return 1;
}

/* Iterates over the dict, because a lookup could run the __eq__ of a key. */
static int fill_fields(const State *state, const Struct *s, PyObject *form, PyObject *made) {
    PyObject *key, *value;
    for (Py_ssize_t position = 0, i = 0; PyDict_Next(form, &position, &key, &value); i++) {
        const Field *field = PyUnicode_CheckExact(key) ? find_key(s, key, i) : NULL;
        if (!field || !(SLOT(made, field->at) = convert(state, &field->node, value, 0))) return 0;
    }
    for (Py_ssize_t i = 0; i < s->fields.count; i++)
        if (!SLOT(made, s->fields.items[i].at)) return 0;
    SLOT(made, s->unknown_at) = kept(state->no_items);
    return fill_defaults(state, &s->absent, made) && fill_defaults(state, &s->tagged, made);
}

PyObject *struct_from_json(const State *state, const Struct *s, PyObject *form) {
    PyObject *made = s->unknown_at && PyDict_CheckExact(form) ? new_object(s->type) : NULL;
    if (made && !fill_fields(state, s, form, made)) Py_CLEAR(made);
    return made && s->plain ? untracked(made) : made;
}
