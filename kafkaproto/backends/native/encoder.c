/* Message objects -> bytes.  Each function returns 0 if it rejects the value. */
#include "values.h"

/* Get more memory, at least twice as much as before. */
int grow(Output *out, Py_ssize_t size) {
    Py_ssize_t used = out->p - out->start, all = 2 * (out->end - out->start);
    while (all - used < size) all *= 2;
    int is_first = out->start == out->first;
    uint8_t *start = PyMem_Realloc(is_first ? NULL : out->start, (size_t)all);
    if (!start) return !!PyErr_NoMemory();
    if (is_first) memcpy(start, out->first, (size_t)used);
    out->start = start, out->p = start + used, out->end = start + all;
    return 1;
}

/* The bytes object, or the exception if a value was rejected. */
PyObject *finish(Output *out, int written) {
    PyObject *data = written ? PyBytes_FromStringAndSize((char *)out->start, out->p - out->start) : reject(out->state);
    discard(out);
    return data;
}

static int write_array(Output *out, const Node *node, PyObject *value) {
    Items items;
    if (!items_of(value, &items) || !write_length(out, node->compact, 4, items.count)) return 0;
    for (Py_ssize_t i = 0; i < items.count; i++)
        if (!write_node(out, node->element, item(&items, i))) return 0;
    return 1;
}

static int write_nullable_struct(Output *out, const Node *node, PyObject *value) {
    if (!room(out, 1)) return 0;
    int is_null = value == Py_None;
    *out->p++ = !is_null ? 1 : node->compact ? 0 : 0xFF;
    return is_null || write_struct(out, node->of, value);
}

int write_node(Output *out, const Node *node, PyObject *value) {
    if (!value) return 0; /* an attribute that was deleted */
    if (node->kind <= UUID) return write_fixed(out, node->kind, value);
    if (node->kind == STRUCT) return write_struct(out, node->of, value);
    if (node->kind == NULLABLE_STRUCT) return write_nullable_struct(out, node, value);
    if (value == Py_None) return node->nullable && write_length(out, node->compact, node->kind == TEXT ? 2 : 4, -1);
    if (node->kind == TEXT) return write_text(out, node->compact, value);
    if (node->kind == BLOB) return write_blob(out, node->compact, value);
    return write_array(out, node, value);
}

/* Unknown tagged fields are written unchanged, in tag order among the known ones. */
typedef struct {
    Items items;
    Py_ssize_t next;
    int64_t previous; /* the last tag that was written */
} Unknown;

static int write_unknown(Output *out, Unknown *unknown, int64_t before, uint32_t *count) {
    for (; unknown->next < unknown->items.count; unknown->next++, ++*count) {
        PyObject *one = item(&unknown->items, unknown->next);
        if (!is_unknown_tag(out->state, one)) return 0;
        PyObject *number = PyTuple_GetItem(one, 0), *data = PyTuple_GetItem(one, 1);
        int overflow;
        long long tag = PyLong_AsLongLongAndOverflow(number, &overflow);
        if (overflow || tag <= unknown->previous || tag > MAX_TAG) return 0;
        if (tag >= before) return tag > before;
        unknown->previous = tag;
        Py_buffer view;
        if (!room(out, 2 * MAX_VARINT_BYTES) || PyObject_GetBuffer(data, &view, PyBUF_SIMPLE) < 0) return 0;
        out->p = put_varint(put_varint(out->p, (uint64_t)tag), (uint32_t)view.len);
        int written = view.len <= INT32_MAX && write_bytes(out, view.buf, view.len);
        PyBuffer_Release(&view);
        if (!written) return 0;
    }
    return 1;
}

/* Write a tagged field and count it, unless it has its default. */
int write_tagged(Output *out, const Field *field, PyObject *value, uint32_t *count) {
    int same = is_blank(out->state, field, value);
    if (same) return same > 0;
    ++*count;
    if (!room(out, MAX_VARINT_BYTES)) return 0;
    out->p = put_varint(out->p, (uint32_t)field->tag);
    Py_ssize_t behind_size = reserve(out);
    if (behind_size < 0 || !write_node(out, &field->node, value)) return 0;
    return fill(out, behind_size, (uint64_t)(out->p - out->start - behind_size));
}

/* The tag section has the fields that differ from their defaults, and the unknown ones. */
static int write_tags(Output *out, const Struct *s, PyObject *value) {
    Unknown unknown = {.previous = -1};
    Py_ssize_t behind_count = reserve(out);
    if (behind_count < 0 || !items_of(SLOT(value, s->unknown_at), &unknown.items)) return 0;
    uint32_t count = 0;
    for (Py_ssize_t i = 0; i < s->tagged.count; i++) {
        const Field *field = &s->tagged.items[i];
        if (!write_unknown(out, &unknown, field->tag, &count)) return 0;
        if (!write_tagged(out, field, SLOT(value, field->at), &count)) return 0;
    }
    return write_unknown(out, &unknown, INT64_MAX, &count) && fill(out, behind_count, count);
}

int write_struct(Output *out, const Struct *s, PyObject *value) {
    if (Py_TYPE(value) != s->type) return 0;
    PyObject *unknown = SLOT(value, s->unknown_at);
    if (!unknown || (unknown != out->state->no_items && !s->flexible)) return 0;
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        const Field *field = &s->absent.items[i];
        if (!field->ignorable && is_blank(out->state, field, SLOT(value, field->at)) != 1) return 0;
    }
    for (Py_ssize_t i = 0; i < s->fields.count; i++)
        if (!write_node(out, &s->fields.items[i].node, SLOT(value, s->fields.items[i].at))) return 0;
    if (!s->flexible) return 1;
    if (s->tagged.count || unknown != out->state->no_items) return write_tags(out, s, value);
    return write_bytes(out, "", 1);
}
