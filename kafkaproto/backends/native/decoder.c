/* Bytes -> message objects.  Each function returns a new object, or NULL if it rejects the bytes. */
#include "values.h"

static PyObject *read_node(Input *in, const Node *node);

static PyObject *read_sized(Input *in, const Node *node) {
    int32_t size;
    int is_text = node->kind == TEXT;
    if (!read_length(in, node->compact, is_text ? 2 : 4, &size)) return NULL;
    if (size < 0) return node->nullable ? kept(Py_None) : NULL;
    if (size > left(in) || (is_text && size > MAX_TEXT)) return NULL;
    const uint8_t *start = in->p;
    in->p += size;
    return is_text ? read_text(start, size) : PyBytes_FromStringAndSize((const char *)start, size);
}

static PyObject *read_array(Input *in, const Node *node) {
    int32_t count;
    if (!read_length(in, node->compact, 4, &count)) return NULL;
    if (count < 0) return node->nullable ? kept(Py_None) : NULL;
    /* Reject a count beyond the remaining bytes before allocating. */
    if (count > left(in) || count > MAX_ELEMENTS) return NULL;
    const Node *element = node->element;
    if (element->kind <= UUID && (int64_t)count * SIZES[element->kind] > left(in)) return NULL;
    PyObject *list = PyList_New(count);
    for (int32_t i = 0; list && i < count; i++) {
        PyObject *item = element->kind == STRUCT ? read_struct(in, element->of) : read_node(in, element);
        if (item) PyList_SetItem(list, i, item);
        else Py_CLEAR(list);
    }
    return list && element->kind <= BLOB ? untracked(list) : list;
}

static PyObject *read_nullable_struct(Input *in, const Node *node) {
    int is_null;
    if (node->compact) {
        uint32_t marker;
        if (!read_varint(in, &marker)) return NULL;
        is_null = (int32_t)marker <= 0;
    } else {
        if (in->p == in->end) return NULL;
        is_null = (int8_t)*in->p++ < 0;
    }
    return is_null ? kept(Py_None) : read_struct(in, node->of);
}

static PyObject *read_node(Input *in, const Node *node) {
    switch (node->kind) {
    case TEXT:
    case BLOB: return read_sized(in, node);
    case ARRAY: return read_array(in, node);
    case NULLABLE_STRUCT: return read_nullable_struct(in, node);
    case STRUCT: return read_struct(in, node->of);
    case REST: return PyLong_FromSsize_t(left(in));
    default:
        if (left(in) < SIZES[node->kind]) return NULL;
        in->p += SIZES[node->kind];
        return read_fixed(in->state, node->kind, in->p - SIZES[node->kind]);
    }
}

/* An unknown tagged field, with its bytes unchanged. */
static PyObject *read_unknown(Input *in, int32_t tag, int32_t size) {
    if (size < 0 || size > left(in)) return NULL;
    PyObject *made = PyType_GenericAlloc(in->state->unknown_tag, 2);
    PyObject *number = PyLong_FromLong(tag), *data = PyBytes_FromStringAndSize((const char *)in->p, size);
    in->p += size;
    if (made && number && data) {
        PyTuple_SetItem(made, 0, number), PyTuple_SetItem(made, 1, data);
        return made;
    }
    Py_XDECREF(made), Py_XDECREF(number), Py_XDECREF(data);
    return NULL;
}

static const Field *find_tag(const Struct *s, int32_t tag) {
    for (Py_ssize_t i = 0; i < s->tagged.count; i++)
        if (s->tagged.items[i].tag == tag) return &s->tagged.items[i];
    return NULL;
}

static int is_elsewhere(const Struct *s, int32_t tag) {
    for (Py_ssize_t i = 0; i < s->elsewhere_count; i++)
        if (s->elsewhere[i] == tag) return 1;
    return 0;
}

static int replace(PyObject *object, Py_ssize_t at, PyObject *value) {
    if (!value) return 0;
    PyObject *before = SLOT(object, at);
    SLOT(object, at) = value;
    Py_XDECREF(before);
    return 1;
}

static int read_tags(Input *in, const Struct *s, PyObject *made) {
    uint32_t count, tag, size;
    if (!read_varint(in, &count) || count > left(in) || count > MAX_TAGS) return 0;
    PyObject *unknown = NULL;
    for (uint32_t i = 0; i < count; i++) {
        int done = read_varint(in, &tag) && read_varint(in, &size) && !is_elsewhere(s, (int32_t)tag);
        const Field *field = done ? find_tag(s, (int32_t)tag) : NULL;
        if (field) {
            /* The size is not needed, and Kafka doesn't check it. */
            done = replace(made, field->at, read_node(in, &field->node));
        } else if (done) {
            PyObject *one = read_unknown(in, (int32_t)tag, (int32_t)size);
            if (!unknown) unknown = PyList_New(0);
            done = one && unknown && PyList_Append(unknown, one) == 0;
            Py_XDECREF(one);
        }
        if (!done) {
            Py_XDECREF(unknown);
            return 0;
        }
    }
    if (!unknown) return 1;
    int done = replace(made, s->unknown_at, PyList_AsTuple(unknown));
    Py_DECREF(unknown);
    return done;
}

static int read_fields(Input *in, const Struct *s, PyObject *made) {
    for (Py_ssize_t i = 0; i < s->fields.count; i++) {
        const Field *field = &s->fields.items[i];
        if (!(SLOT(made, field->at) = read_node(in, &field->node))) return 0;
    }
    if (s->unknown_at) SLOT(made, s->unknown_at) = kept(in->state->no_items);
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        const Field *field = &s->absent.items[i];
        if (!(SLOT(made, field->at) = blank_value(in->state, field))) return 0;
    }
    for (Py_ssize_t i = 0; i < s->tagged.count; i++) {
        const Field *field = &s->tagged.items[i];
        if (!(SLOT(made, field->at) = blank_value(in->state, field))) return 0;
    }
    if (!s->flexible) return 1;
    if (in->p < in->end && !*in->p) {
        in->p++; /* no tagged fields, as nearly always */
        return 1;
    }
    return read_tags(in, s, made);
}

PyObject *read_struct(Input *in, const Struct *s) {
    PyObject *made = new_object(s->type);
    if (made && !read_fields(in, s, made)) Py_CLEAR(made);
    return made && s->plain && SLOT(made, s->unknown_at) == in->state->no_items ? untracked(made) : made;
}
