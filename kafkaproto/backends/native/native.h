/* The C codec: bytes <-> message objects.
 *
 * Python resolves each message version to a layout: its fields, their order and types.  program.py turns that into
 * tuples, layout.c into the structs below, and decoder.c and encoder.c interpret them.  No code here knows a particular
 * message, so definitions loaded at run time are as fast as the bundled ones.
 *
 * Message classes have __slots__, whose offsets are looked up once, so filling an object is a series of plain stores.
 *
 * - No Python code runs during a call, so nothing can see a partial object or modify one being encoded.  Values that
 *   could run Python code, such as subclasses with their own __eq__, are rejected, and garbage collection is deferred.
 * - Anything unusual raises Refused without a reason.  The caller falls back to Python, which handles or explains it.
 * - All state belongs to the module object, so subinterpreters can use it. */
#ifndef KAFKAPROTO_NATIVE_H
#define KAFKAPROTO_NATIVE_H

#define PY_SSIZE_T_CLEAN
#include <Python.h>
#include <stdint.h>
#include <string.h>

/* The limits of kafkaproto/layout/nodes.py.  A test checks that they are equal. */
enum { MAX_TEXT = 32767, MAX_ELEMENTS = 1000000, MAX_TAGS = 10000, MAX_TAG = INT32_MAX - 1, MAX_VARINT_BYTES = 5 };

/* Per-interpreter state. */
typedef struct {
    PyTypeObject *program_type, *records_type;
    PyObject *refused;
    PyObject *no_items; /* the empty tuple, of which there is only one */
    PyTypeObject *unknown_tag;
    PyTypeObject *uuid_type;
    Py_ssize_t uuid_int, uuid_is_safe; /* the offsets of these slots */
    PyObject *zero_uuid, *safe_unknown, *sixty_four;
} State;

/* The types of fields.  The first ones have a fixed size, and the order of the enum `Scalar` in nodes.py. */
typedef enum {
    BOOL, INT8, INT16, UINT16, INT32, UINT32, INT64, FLOAT64, UUID,
    TEXT, BLOB, ARRAY, NULLABLE_STRUCT, STRUCT,
    REST /* how many bytes are left: the last field of a frame's object */
} Kind;

typedef struct Struct Struct;

/* The type of a value. */
typedef struct Node {
    Kind kind;
    int compact;          /* lengths are varints; for NULLABLE_STRUCT: the marker is one */
    int nullable;
    struct Node *element; /* of an ARRAY */
    Struct *of;           /* of a STRUCT or NULLABLE_STRUCT */
} Node;

/* The kind of a field's default. */
typedef enum { CONSTANT, EMPTY_ARRAY, NEW_STRUCT } Blank;

typedef struct {
    Py_ssize_t at; /* the slot's offset in the object */
    Node node;
    Blank blank;
    PyObject *constant;
    Struct *made;  /* of NEW_STRUCT: the struct, with all its fields absent */
    int ignorable; /* of an absent field: it is left out, whatever its value */
    int32_t tag;
    PyObject *json_name;
} Field;

typedef struct {
    Py_ssize_t count;
    Field *items;
} Fields;

struct Struct {
    PyTypeObject *type;
    Py_ssize_t unknown_at; /* the slot of unknown tagged fields; 0 if the class has none */
    Fields fields;         /* in their order on the wire */
    Fields absent;         /* those that this version lacks */
    Fields tagged;         /* those of the tag section, by their tags */
    Py_ssize_t elsewhere_count;
    int32_t *elsewhere;    /* tags that only other versions define */
    int flexible;          /* it has a tag section */
    int plain;             /* it holds only numbers, strings and bytes */
};

/* An object's slot at an offset. */
#define SLOT(object, at) (*(PyObject **)((char *)(object) + (at)))

/* A function with the signature of METH_FASTCALL, for a table of methods. */
#define FAST(function) (PyCFunction)(void (*)(void))(function)

static inline PyObject *kept(PyObject *object) {
    Py_INCREF(object);
    return object;
}

/* A new object, all of whose slots are empty. */
static inline PyObject *new_object(PyTypeObject *type) { return PyType_GenericAlloc(type, 0); }

/* An object with only numbers, strings and bytes cannot be part of a cycle, so the garbage collector can skip it. */
static inline PyObject *untracked(PyObject *object) {
    PyObject_GC_UnTrack(object);
    return object;
}

/* Bytes to read, from `p` on. */
typedef struct {
    const State *state;
    const uint8_t *p, *end;
} Input;

/* Bytes that are written, up to `p`.  Short ones need no memory of their own. */
typedef struct {
    const State *state;
    uint8_t *start, *p, *end;
    uint8_t first[2048];
} Output;

/* layout.c: these raise an ordinary exception if they fail.  `visit_struct` is for the garbage collector. */
Py_ssize_t slot_of(PyTypeObject *type, const char *name);
Struct *make_struct(PyObject *description);
int visit_struct(const Struct *s, visitproc visit, void *arg);
void free_struct(Struct *s);

/* defaults.c: a new value, or NULL; and 1 if a value is the default, 0 if not, or -1 if only Python can tell. */
PyObject *blank_value(const State *state, const Field *field);
int is_blank(const State *state, const Field *field, PyObject *value);

/* decoder.c: NULL if the bytes are rejected.  An exception may be set. */
PyObject *read_struct(Input *in, const Struct *s);

/* encoder.c: 0 if the value is rejected.  An exception may be set. */
int write_node(Output *out, const Node *node, PyObject *value);
int write_struct(Output *out, const Struct *s, PyObject *value);
int write_tagged(Output *out, const Field *field, PyObject *value, uint32_t *count);

/* header.c: 0 if a value is rejected.  An exception may be set. */
int write_header(Output *out, const Struct *s, PyObject *sources, PyObject *const *arguments, Py_ssize_t count);

/* json.c: NULL if the value is rejected.  An exception may be set. */
PyObject *struct_to_json(const State *state, const Struct *s, PyObject *object);
PyObject *struct_from_json(const State *state, const Struct *s, PyObject *form);

/* wire.h: these are used by all that write. */
int grow(Output *out, Py_ssize_t size);
PyObject *finish(Output *out, int written);

/* module.c: set Refused, unless there is an exception already.  Returns NULL. */
PyObject *reject(const State *state);

/* module.c: an attribute of a module, or NULL with an exception. */
PyObject *imported(const char *module, const char *name);

/* module.c: the deallocator of our types.  Each type's tp_clear drops its references. */
void free_object(PyObject *object);

/* module.c: the layout of a Program, or NULL if the object is none. */
const Struct *struct_of(const State *state, PyObject *program);

/* module.c: the method of a Program that reads a whole frame, and the same for a frame whose bytes are borrowed. */
PyObject *decode_frame(PyObject *program, PyObject *frame);
PyObject *read_frame(PyObject *program, const Py_buffer *frame);

/* json_text.c and batches.c: the functions of the module. */
PyObject *plain_json(PyObject *module, PyObject *value);
PyObject *count_records(PyObject *module, PyObject *args);

/* quick_class.c: the metaclass, or NULL with an exception. */
PyObject *make_quick_class_type(PyObject *module);

/* batches.c, records.c and requests.c: their types. */
extern PyType_Spec batches_spec, records_spec, requests_spec;

#endif
