/* Field defaults.  Each object gets its own list or struct. */
#include "native.h"

static PyObject *new_blank(const State *state, const Struct *s) {
    PyObject *made = new_object(s->type);
    if (!made) return NULL;
    SLOT(made, s->unknown_at) = kept(state->no_items);
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        const Field *field = &s->absent.items[i];
        if (!(SLOT(made, field->at) = blank_value(state, field))) {
            Py_DECREF(made);
            return NULL;
        }
    }
    return made;
}

PyObject *blank_value(const State *state, const Field *field) {
    switch (field->blank) {
    case EMPTY_ARRAY: return PyList_New(0);
    case NEW_STRUCT: return new_blank(state, field->made);
    default: return kept(field->constant);
    }
}

/* Values of the same plain type are compared.  For others, the comparison could run Python code. */
static int is_constant(const State *state, PyObject *constant, PyObject *value) {
    PyTypeObject *type = Py_TYPE(value);
    if (type != Py_TYPE(constant)) return -1;
    if (type == state->uuid_type) return is_constant(state, SLOT(constant, state->uuid_int), SLOT(value, state->uuid_int));
    if (type == &PyFloat_Type) return PyFloat_AsDouble(value) == PyFloat_AsDouble(constant);
    if (value == constant) return 1;
    if (type == &PyLong_Type || type == &PyUnicode_Type || type == &PyBytes_Type || type == &PyBool_Type)
        return PyObject_RichCompareBool(value, constant, Py_EQ);
    return -1;
}

static int is_blank_struct(const State *state, const Struct *s, PyObject *value) {
    if (Py_TYPE(value) != s->type) return -1;
    PyObject *unknown = SLOT(value, s->unknown_at);
    if (unknown != state->no_items) return unknown && PyTuple_CheckExact(unknown) ? 0 : -1;
    int all = 1;
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        PyObject *held = SLOT(value, s->absent.items[i].at);
        /* An empty tuple is written like an empty list, but structs that have the one or the other are not equal. */
        int same = held == state->no_items ? -1 : is_blank(state, &s->absent.items[i], held);
        if (same < 0) return -1;
        all &= same;
    }
    return all;
}

int is_blank(const State *state, const Field *field, PyObject *value) {
    if (!value) return -1;
    if (value == Py_None) return field->blank == CONSTANT && field->constant == Py_None;
    switch (field->blank) {
    case EMPTY_ARRAY:
        if (PyList_CheckExact(value)) return !PyList_Size(value);
        return PyTuple_CheckExact(value) ? !PyTuple_Size(value) : -1;
    case NEW_STRUCT: return is_blank_struct(state, field->made, value);
    default:
        /* A non-null value differs from null, and is encoded or rejected by its own type. */
        return field->constant == Py_None ? 0 : is_constant(state, field->constant, value);
    }
}
