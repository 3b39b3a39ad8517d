/* Builds layouts from the tuples of program.py, and frees them.
 *
 * The tuples are trusted, but any allocation may fail.  Each part is zeroed first, so a partial layout can be freed. */
#include "native.h"

#include <structmember.h>

/* The offset of a slot in a class's instances, or -1 with an exception. */
Py_ssize_t slot_of(PyTypeObject *type, const char *name) {
    for (PyTypeObject *one = type; one; one = PyType_GetSlot(one, Py_tp_base)) {
        PyMemberDef *member = PyType_HasFeature(one, Py_TPFLAGS_HEAPTYPE) ? PyType_GetSlot(one, Py_tp_members) : NULL;
        for (; member && member->name; member++)
            if (member->type == T_OBJECT_EX && !strcmp(member->name, name)) return member->offset;
    }
    PyErr_Format(PyExc_TypeError, "%R has no slot %s", (PyObject *)type, name);
    return -1;
}

/* A description is (kind, compact, nullable, element or struct or None). */
static int make_node(Node *node, PyObject *description) {
    int kind;
    PyObject *inner;
    if (!PyArg_ParseTuple(description, "ippO", &kind, &node->compact, &node->nullable, &inner)) return 0;
    node->kind = (Kind)kind;
    if (node->kind == ARRAY)
        return (node->element = PyMem_Calloc(1, sizeof(Node))) ? make_node(node->element, inner) : !!PyErr_NoMemory();
    return inner == Py_None || (node->of = make_struct(inner)) != NULL;
}

/* A description is (attribute, type or None, blank, constant or struct, ignorable, tag, key in JSON). */
static int make_field(Field *field, PyTypeObject *type, PyObject *description) {
    const char *attribute;
    int blank;
    PyObject *node, *value, *key;
    if (!PyArg_ParseTuple(description, "sOiOpiU", &attribute, &node, &blank, &value, &field->ignorable, &field->tag, &key))
        return 0;
    field->json_name = kept(key);
    field->blank = (Blank)blank;
    if (field->blank == CONSTANT) field->constant = kept(value);
    if (field->blank == NEW_STRUCT && !(field->made = make_struct(value))) return 0;
    return (field->at = slot_of(type, attribute)) > 0 && (node == Py_None || make_node(&field->node, node));
}

static int make_fields(Fields *fields, PyTypeObject *type, PyObject *descriptions) {
    Py_ssize_t count = PyTuple_Size(descriptions);
    fields->items = PyMem_Calloc((size_t)count + 1, sizeof(Field));
    if (!fields->items) return !!PyErr_NoMemory();
    while (fields->count < count) {
        Field *field = &fields->items[fields->count];
        if (!make_field(field, type, PyTuple_GetItem(descriptions, fields->count++))) return 0;
    }
    return 1;
}

static int is_plain(const Fields *fields) {
    for (Py_ssize_t i = 0; i < fields->count; i++)
        if (fields->items[i].node.kind > BLOB || fields->items[i].blank != CONSTANT) return 0;
    return 1;
}

/* A description is (class, fields, absent, tagged, tags elsewhere, flexible). */
static int fill_struct(Struct *s, PyObject *description) {
    PyObject *type, *fields, *absent, *tagged, *elsewhere;
    if (!PyArg_ParseTuple(description, "OOOOOp", &type, &fields, &absent, &tagged, &elsewhere, &s->flexible)) return 0;
    s->type = (PyTypeObject *)kept(type);
    /* A frame object is not a message, and has no tagged fields. */
    if (PyObject_HasAttrString(type, "unknown_tagged_fields") &&
        (s->unknown_at = slot_of(s->type, "unknown_tagged_fields")) < 0) return 0;
    if (!make_fields(&s->fields, s->type, fields) || !make_fields(&s->absent, s->type, absent) ||
        !make_fields(&s->tagged, s->type, tagged)) return 0;
    s->elsewhere_count = PyTuple_Size(elsewhere);
    s->elsewhere = PyMem_Calloc((size_t)s->elsewhere_count + 1, sizeof(int32_t));
    if (!s->elsewhere) return !!PyErr_NoMemory();
    for (Py_ssize_t i = 0; i < s->elsewhere_count; i++)
        s->elsewhere[i] = (int32_t)PyLong_AsLong(PyTuple_GetItem(elsewhere, i));
    s->plain = s->unknown_at && is_plain(&s->fields) && is_plain(&s->absent) && is_plain(&s->tagged);
    return !PyErr_Occurred();
}

Struct *make_struct(PyObject *description) {
    Struct *s = PyMem_Calloc(1, sizeof(Struct));
    if (!s) return (Struct *)PyErr_NoMemory();
    if (fill_struct(s, description)) return s;
    free_struct(s);
    return NULL;
}

static void free_fields(Fields *fields) {
    for (Py_ssize_t i = 0; i < fields->count; i++) {
        Field *field = &fields->items[i];
        Node *node = &field->node, *element = node->element;
        free_struct(node->of);
        if (element) free_struct(element->of);
        PyMem_Free(element);
        free_struct(field->made);
        Py_XDECREF(field->constant), Py_XDECREF(field->json_name);
    }
    PyMem_Free(fields->items);
}

void free_struct(Struct *s) {
    if (!s) return;
    free_fields(&s->fields), free_fields(&s->absent), free_fields(&s->tagged);
    PyMem_Free(s->elsewhere);
    Py_XDECREF((PyObject *)s->type);
    PyMem_Free(s);
}

static int visit_fields(const Fields *fields, visitproc visit, void *arg) {
    for (Py_ssize_t i = 0; i < fields->count; i++) {
        const Field *field = &fields->items[i];
        const Node *element = field->node.element;
        int stopped = visit_struct(field->node.of, visit, arg);
        if (!stopped && element) stopped = visit_struct(element->of, visit, arg);
        if (!stopped) stopped = visit_struct(field->made, visit, arg);
        if (stopped) return stopped;
        Py_VISIT(field->constant);
    }
    return 0;
}

/* Show the garbage collector each object that a layout holds. */
int visit_struct(const Struct *s, visitproc visit, void *arg) {
    if (!s) return 0;
    Py_VISIT((PyObject *)s->type);
    int stopped = visit_fields(&s->fields, visit, arg);
    if (!stopped) stopped = visit_fields(&s->absent, visit, arg);
    return stopped ? stopped : visit_fields(&s->tagged, visit, arg);
}
