/* A metaclass whose classes make their objects without running Python code.
 *
 * A call of a Python class with keywords builds a dictionary and a frame, which takes several times as long as to encode a
 * record.  The stable ABI lets only a metaclass replace that call.  `speed_up` describes a class whose constructor just
 * stores its arguments, in slots or as the items of a tuple.  Subclasses and invalid arguments take the usual way. */
#include "native.h"

#include <structmember.h>

enum { MAX_PARAMETERS = 8 };

/* The headers of the stable ABI name these from Python 3.12 on.  They have had the same values since 3.9. */
#define HAS_VECTORCALL (1UL << 11)
#define ARGUMENT_COUNT(flagged) ((Py_ssize_t)((flagged) & (SIZE_MAX >> 1)))

/* What follows the ordinary fields of each class.  It is all zeros before `speed_up`. */
typedef struct {
    PyObject *(*call)(PyObject *, PyObject *const *, size_t, PyObject *);
    Py_ssize_t count, positional_count;
    int is_tuple;
    Py_ssize_t at[MAX_PARAMETERS];
    /* These are borrowed from the attribute _parameters of the class.  A parameter that is required has no default. */
    PyObject *names[MAX_PARAMETERS], *defaults[MAX_PARAMETERS];
} Constructor;

/* The size of `type`, which is the same in every interpreter. */
static Py_ssize_t constructor_at;

static inline Constructor *constructor_of(PyObject *type) { return (Constructor *)((char *)type + constructor_at); }

static PyObject *call_as_usual(PyObject *type, PyObject *const *args, Py_ssize_t count, PyObject *names) {
    PyObject *positional = PyTuple_New(count), *keywords = PyDict_New();
    int is_filled = positional && keywords;
    for (Py_ssize_t i = 0; is_filled && i < count; i++) PyTuple_SetItem(positional, i, kept(args[i]));
    for (Py_ssize_t i = 0; is_filled && names && i < Py_SIZE(names); i++)
        is_filled = PyDict_SetItem(keywords, PyTuple_GetItem(names, i), args[count + i]) == 0;
    ternaryfunc call = (ternaryfunc)PyType_GetSlot(&PyType_Type, Py_tp_call);
    PyObject *made = is_filled ? call(type, positional, keywords) : NULL;
    Py_XDECREF(positional), Py_XDECREF(keywords);
    return made;
}

/* Give each parameter its value, or return 0.  Names in source code are interned, so their addresses identify them. */
static inline int bind(const Constructor *c, PyObject *const *args, Py_ssize_t count, PyObject *names, PyObject **values) {
    if (count > c->positional_count) return 0;
    for (Py_ssize_t i = 0; i < c->count; i++) values[i] = i < count ? args[i] : c->defaults[i];
    for (Py_ssize_t k = 0; names && k < Py_SIZE(names); k++) {
        PyObject *name = PyTuple_GetItem(names, k);
        Py_ssize_t i = count;
        while (i < c->count && c->names[i] != name) i++;
        if (i == c->count) return 0;
        values[i] = args[count + k];
    }
    for (Py_ssize_t i = count; i < c->count; i++)
        if (!values[i]) return 0;
    return 1;
}

/* Like decoded records, the objects are hidden from the garbage collector, since they are meant to hold plain data. */
static PyObject *construct(PyObject *type, PyObject *const *args, size_t flagged_count, PyObject *names) {
    const Constructor *c = constructor_of(type);
    PyObject *values[MAX_PARAMETERS];
    if (!bind(c, args, ARGUMENT_COUNT(flagged_count), names, values))
        return call_as_usual(type, args, ARGUMENT_COUNT(flagged_count), names);

    if (c->is_tuple) {
        PyObject *made = PyType_GenericAlloc((PyTypeObject *)type, c->count);
        for (Py_ssize_t i = 0; made && i < c->count; i++) PyTuple_SetItem(made, i, kept(values[i]));
        return made ? untracked(made) : NULL;
    }
    PyObject *made = PyObject_GC_New(PyObject, (PyTypeObject *)type);
    for (Py_ssize_t i = 0; made && i < c->count; i++) SLOT(made, c->at[i]) = kept(values[i]);
    return made;
}

static Py_ssize_t measure_objects(PyObject *type) {
    PyObject *number = PyObject_GetAttrString(type, "__basicsize__");
    Py_ssize_t size = number ? PyLong_AsSsize_t(number) : -1;
    Py_XDECREF(number);
    return size;
}

static PyObject *speed_up(PyObject *type, PyObject *args) {
    Constructor c = {.call = construct};
    PyObject *names, *defaults;
    if (!PyArg_ParseTuple(args, "O!nO!", &PyTuple_Type, &names, &c.positional_count, &PyTuple_Type, &defaults)) return NULL;
    c.count = Py_SIZE(names);
    Py_ssize_t required_count = c.count - Py_SIZE(defaults), size = measure_objects(type);
    if (size < 0) return NULL;
    c.is_tuple = PyType_IsSubtype((PyTypeObject *)type, &PyTuple_Type);
    /* `construct` must fill the whole object. */
    int has_other_slots = !c.is_tuple && (size_t)size != sizeof(PyObject) + (size_t)c.count * sizeof(PyObject *);
    if (c.count > MAX_PARAMETERS || c.positional_count > c.count || required_count < 0 || has_other_slots)
        return PyErr_SetString(PyExc_TypeError, "the parameters do not match the class"), NULL;

    for (Py_ssize_t i = 0; i < c.count; i++) {
        c.names[i] = PyTuple_GetItem(names, i);
        c.defaults[i] = i < required_count ? NULL : PyTuple_GetItem(defaults, i - required_count);
        const char *name = PyUnicode_AsUTF8AndSize(c.names[i], NULL);
        if (!name || (!c.is_tuple && (c.at[i] = slot_of((PyTypeObject *)type, name)) < 0)) return NULL;
    }
    if (PyObject_SetAttrString(type, "_parameters", args) < 0) return NULL;
    *constructor_of(type) = c;
    return kept(Py_None);
}

static PyMethodDef methods[] = {
    {"speed_up", speed_up, METH_VARARGS, "(names of the parameters, how many are positional, defaults of the last ones)"},
    {0}};

PyObject *make_quick_class_type(PyObject *module) {
    Py_ssize_t size = measure_objects((PyObject *)&PyType_Type);
    if (size < 0) return NULL;
    constructor_at = size;
    PyMemberDef members[] = {{"__vectorcalloffset__", T_PYSSIZET, size, READONLY, NULL}, {0}};
    PyType_Slot slots[] = {
        {Py_tp_call, PyType_GetSlot(&PyType_Type, Py_tp_call)}, {Py_tp_members, members}, {Py_tp_methods, methods}, {0}};
    PyType_Spec spec = {
        "kafkaproto.backends.native._native.QuickClass", (int)(size + sizeof(Constructor)), 0,
        Py_TPFLAGS_DEFAULT | Py_TPFLAGS_BASETYPE | Py_TPFLAGS_IMMUTABLETYPE | HAS_VECTORCALL, slots};
    return PyType_FromModuleAndSpec(module, &spec, (PyObject *)&PyType_Type);
}
