/* The header of a frame, written from the arguments of a call, since building an object would take as long again.
 *
 * `sources` has a pair (key, default) for each field: first the plain ones, then the absent ones, then the tagged ones.
 * An integer key is the position of an argument.  A string is looked up in the last argument, which is a dict.  The field
 * gets the default if the dict lacks the key, or if the key is None. */
#include "wire.h"

typedef struct {
    PyObject *sources, *const *arguments, *by_name;
    Py_ssize_t argument_count, next, found_by_position, found_by_name;
} Values;

/* The next field's value as a borrowed reference, or NULL. */
static inline PyObject *take_value(Values *values) {
    PyObject *source = PyTuple_GetItem(values->sources, values->next++), *key = source ? PyTuple_GetItem(source, 0) : NULL;
    if (!key) return NULL;
    if (PyLong_CheckExact(key)) {
        Py_ssize_t position = PyLong_AsSsize_t(key);
        values->found_by_position++;
        return position >= 0 && position < values->argument_count ? values->arguments[position] : NULL;
    }
    PyObject *given = values->by_name ? PyDict_GetItem(values->by_name, key) : NULL;
    values->found_by_name += given != NULL;
    return given ? given : PyTuple_GetItem(source, 1);
}

static int write_tag_section(Output *out, const Struct *s, Values *values) {
    Py_ssize_t behind_count = reserve(out);
    uint32_t count = 0;
    if (behind_count < 0) return 0;
    for (Py_ssize_t i = 0; i < s->tagged.count; i++)
        if (!write_tagged(out, &s->tagged.items[i], take_value(values), &count)) return 0;
    return fill(out, behind_count, count);
}

int write_header(Output *out, const Struct *s, PyObject *sources, PyObject *const *arguments, Py_ssize_t count) {
    if (!count || !PyDict_CheckExact(arguments[count - 1])) return 0;
    Py_ssize_t named_count = PyDict_Size(arguments[count - 1]);
    Values values = {sources, arguments, named_count ? arguments[count - 1] : NULL, count - 1, 0, 0, 0};
    for (Py_ssize_t i = 0; i < s->fields.count; i++)
        if (!write_node(out, &s->fields.items[i].node, take_value(&values))) return 0;
    for (Py_ssize_t i = 0; i < s->absent.count; i++) {
        const Field *field = &s->absent.items[i];
        PyObject *value = take_value(&values);
        if (!value || (!field->ignorable && is_blank(out->state, field, value) != 1)) return 0;
    }
    if (s->flexible && !write_tag_section(out, s, &values)) return 0;
    /* A value that no field has taken is a mistake, such as a client id for a response. */
    return values.found_by_position == values.argument_count && values.found_by_name == named_count;
}
