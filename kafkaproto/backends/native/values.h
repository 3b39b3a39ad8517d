/* Scalar values: numbers, UUIDs, strings and bytes.  Arrays and structs are in decoder.c and encoder.c. */
#ifndef KAFKAPROTO_VALUES_H
#define KAFKAPROTO_VALUES_H

#include "wire.h"

static const int SIZES[] = {1, 1, 2, 2, 4, 4, 8, 8, 16}; /* of the kinds up to UUID */

static inline PyObject *read_uuid(const State *state, const uint8_t *p) {
    uint64_t high = get64(p), low = get64(p + 8);
    if (!high && !low) return kept(state->zero_uuid);
    PyObject *made = NULL, *shifted = NULL, *number = NULL;
    PyObject *top = PyLong_FromUnsignedLongLong(high), *rest = PyLong_FromUnsignedLongLong(low);
    if (top && rest && (shifted = PyNumber_Lshift(top, state->sixty_four))) number = PyNumber_Or(shifted, rest);
    if (number && (made = new_object(state->uuid_type))) {
        SLOT(made, state->uuid_int) = kept(number);
        SLOT(made, state->uuid_is_safe) = kept(state->safe_unknown);
    }
    Py_XDECREF(top), Py_XDECREF(rest), Py_XDECREF(shifted), Py_XDECREF(number);
    return made ? untracked(made) : NULL;
}

/* There must be enough bytes. */
static inline PyObject *read_fixed(const State *state, Kind kind, const uint8_t *p) {
    switch (kind) {
    case BOOL: return kept(*p ? Py_True : Py_False);
    case INT8: return PyLong_FromLong((int8_t)*p);
    case INT16: return PyLong_FromLong((int16_t)get16(p));
    case UINT16: return PyLong_FromLong(get16(p));
    case INT32: return PyLong_FromLong((int32_t)get32(p));
    case UINT32: return PyLong_FromLongLong(get32(p));
    case INT64: return PyLong_FromLongLong((int64_t)get64(p));
    case FLOAT64: {
        uint64_t bits = get64(p);
        double number;
        memcpy(&number, &bits, sizeof number);
        return PyFloat_FromDouble(number);
    }
    default: return read_uuid(state, p);
    }
}

/* Text as Kafka reads it: each malformed part becomes U+FFFD.
 *
 * Java counts an encoded surrogate (ED A0..BF xx) as one malformed part, and Python each of its bytes.  So a surrogate is
 * first replaced by a single malformed byte.  "replace" is handled by Python's decoder itself; other ways to treat errors
 * can be replaced by Python code. */
static inline PyObject *read_text(const uint8_t *p, Py_ssize_t size) {
    const uint8_t *end = p + size, *lead = size ? memchr(p, 0xED, (size_t)size) : NULL;
    if (!lead) return PyUnicode_DecodeUTF8((const char *)p, size, "replace");
    char *copy = PyMem_Malloc((size_t)size), *to = copy;
    if (!copy) return PyErr_NoMemory();
    while (p < end) {
        if (*p == 0xED && p + 1 < end && p[1] >= 0xA0 && p[1] <= 0xBF) {
            p += p + 2 < end && (p[2] & 0xC0) == 0x80 ? 3 : 2;
            *to++ = (char)0xFF;
        } else {
            *to++ = (char)*p++;
        }
    }
    PyObject *text = PyUnicode_DecodeUTF8(copy, to - copy, "replace");
    PyMem_Free(copy);
    return text;
}

static inline int write_uuid(const State *state, uint8_t *p, PyObject *value) {
    PyObject *number = Py_TYPE(value) == state->uuid_type ? SLOT(value, state->uuid_int) : NULL;
    if (!number || !PyLong_CheckExact(number)) return 0;
    PyObject *high = PyNumber_Rshift(number, state->sixty_four);
    if (!high) return 0;
    put64(p, PyLong_AsUnsignedLongLong(high));
    put64(p + 8, PyLong_AsUnsignedLongLongMask(number));
    Py_DECREF(high);
    return !PyErr_Occurred();
}

static inline int write_integer(uint8_t *p, Kind kind, PyObject *value) {
    static const int64_t LOW[] = {0, INT8_MIN, INT16_MIN, 0, INT32_MIN, 0};
    static const int64_t HIGH[] = {0, INT8_MAX, INT16_MAX, UINT16_MAX, INT32_MAX, UINT32_MAX};
    if (!PyLong_Check(value)) return 0;
    int overflow;
    long long number = PyLong_AsLongLongAndOverflow(value, &overflow);
    if (overflow) return 0;
    if (kind == INT64) {
        put64(p, (uint64_t)number);
        return 1;
    }
    if (number < LOW[kind] || number > HIGH[kind]) return 0;
    if (kind == INT8) *p = (uint8_t)number;
    else if (SIZES[kind] == 2) put16(p, (uint16_t)number);
    else put32(p, (uint32_t)number);
    return 1;
}

static inline int write_fixed(Output *out, Kind kind, PyObject *value) {
    if (!room(out, SIZES[UUID])) return 0;
    uint8_t *p = out->p;
    out->p += SIZES[kind];
    if (kind == BOOL) {
        *p = value == Py_True;
        return value == Py_True || value == Py_False;
    }
    if (kind == UUID) return write_uuid(out->state, p, value);
    if (kind != FLOAT64) return write_integer(p, kind, value);
    if (!PyFloat_CheckExact(value)) return 0;
    double number = PyFloat_AsDouble(value);
    uint64_t bits;
    memcpy(&bits, &number, sizeof bits);
    put64(p, bits);
    return 1;
}

/* The items of a list or tuple.  Subclasses are rejected, since they may override __iter__. */
typedef struct {
    PyObject *object;
    Py_ssize_t count;
    int in_list;
} Items;

static inline int items_of(PyObject *object, Items *items) {
    items->object = object;
    items->in_list = PyList_CheckExact(object);
    if (!items->in_list && !PyTuple_CheckExact(object)) return 0;
    items->count = items->in_list ? PyList_Size(object) : PyTuple_Size(object);
    return 1;
}
static inline PyObject *item(const Items *items, Py_ssize_t i) {
    return items->in_list ? PyList_GetItem(items->object, i) : PyTuple_GetItem(items->object, i);
}

/* A string with lone surrogates is rejected. */
static inline int write_text(Output *out, int compact, PyObject *value) {
    Py_ssize_t size;
    const char *data = PyUnicode_Check(value) ? PyUnicode_AsUTF8AndSize(value, &size) : NULL;
    return data && size <= MAX_TEXT && write_length(out, compact, 2, size) && write_bytes(out, data, size);
}

/* Whether a value is of a type that a bytes field accepts, and whose buffer runs no Python code. */
static inline int is_blob(PyObject *value) {
    return PyBytes_CheckExact(value) || PyByteArray_CheckExact(value) || Py_TYPE(value) == &PyMemoryView_Type;
}

static inline int write_blob(Output *out, int compact, PyObject *value) {
    Py_buffer view;
    if (!is_blob(value) || PyObject_GetBuffer(value, &view, PyBUF_SIMPLE) < 0) return 0;
    int written = write_length(out, compact, 4, view.len) && write_bytes(out, view.buf, view.len);
    PyBuffer_Release(&view);
    return written;
}

/* Whether a value is an UnknownTag with a number and bytes. */
static inline int is_unknown_tag(const State *state, PyObject *value) {
    return Py_TYPE(value) == state->unknown_tag && PyTuple_Size(value) == 2 &&
           PyLong_CheckExact(PyTuple_GetItem(value, 0)) && is_blob(PyTuple_GetItem(value, 1));
}

#endif
