/* The Python module: Program, which decodes and encodes one message version, and the types of the other files. */
#include "buffers.h"
#include "wire.h"

PyObject *reject(const State *state) {
    if (!PyErr_Occurred()) PyErr_SetNone(state->refused);
    return NULL;
}

/* `header` and `sources` are there only if whole frames are written.  header.c describes them. */
typedef struct {
    PyObject_HEAD
    const State *state; /* the type keeps the module alive, and with it the state */
    Struct *root, *header;
    PyObject *sources;
} Program;

void free_object(PyObject *object) {
    PyTypeObject *type = Py_TYPE(object);
    inquiry clear = (inquiry)PyType_GetSlot(type, Py_tp_clear);
    PyObject_GC_UnTrack(object);
    clear(object);
    PyObject_GC_Del(object);
    Py_DECREF((PyObject *)type);
}

const Struct *struct_of(const State *state, PyObject *program) {
    return Py_TYPE(program) == state->program_type ? ((Program *)program)->root : NULL;
}

static PyObject *Program_new(PyTypeObject *type, PyObject *args, PyObject *keywords) {
    PyObject *root, *header = NULL, *sources = NULL;
    (void)keywords;
    if (!PyArg_ParseTuple(args, "O|OO!", &root, &header, &PyTuple_Type, &sources)) return NULL;
    Program *self = (Program *)new_object(type);
    if (!self) return NULL;
    self->state = PyType_GetModuleState(type);
    self->root = make_struct(root);
    if (self->root && header) self->header = make_struct(header);
    self->sources = sources ? kept(sources) : NULL;
    if (!self->root || (header && !self->header)) Py_CLEAR(self);
    return (PyObject *)self;
}

static int Program_traverse(PyObject *object, visitproc visit, void *arg) {
    Program *self = (Program *)object;
    Py_VISIT((PyObject *)Py_TYPE(object));
    Py_VISIT(self->sources);
    int stopped = visit_struct(self->root, visit, arg);
    return stopped ? stopped : visit_struct(self->header, visit, arg);
}

/* After this, every call is rejected. */
static int Program_clear(PyObject *object) {
    Program *self = (Program *)object;
    Struct *root = self->root, *header = self->header;
    self->root = self->header = NULL;
    free_struct(root), free_struct(header);
    Py_CLEAR(self->sources);
    return 0;
}

/* Python 3.11 collects garbage during allocations, and its callbacks could see partial objects or modify those being
 * encoded.  Disabling it also decodes large messages in 40% less time. */
static PyObject *read_whole(Input *in, const Struct *s) {
    int was_on = PyGC_Disable();
    PyObject *made = s ? read_struct(in, s) : NULL;
    if (was_on) PyGC_Enable();
    return made ? made : reject(in->state);
}

static PyObject *Program_decode(PyObject *object, PyObject *const *args, Py_ssize_t count) {
    const Program *self = (Program *)object;
    if (count != 2) return PyErr_SetString(PyExc_TypeError, "decode needs data and an offset"), NULL;
    Py_ssize_t offset = PyLong_AsSsize_t(args[1]);
    Py_buffer view;
    if (offset < 0 || !borrow_bytes(args[0], &view)) return reject(self->state);
    if (offset > view.len) return PyBuffer_Release(&view), reject(self->state);
    const uint8_t *start = view.buf;
    Input in = {self->state, start + offset, start + view.len};
    PyObject *made = read_whole(&in, self->root);
    Py_ssize_t after = in.p - start;
    PyBuffer_Release(&view);
    if (!made) return NULL;
    PyObject *end = PyLong_FromSsize_t(after), *pair = PyTuple_New(2);
    if (!end || !pair) {
        Py_DECREF(made), Py_XDECREF(end), Py_XDECREF(pair);
        return NULL;
    }
    PyTuple_SetItem(pair, 0, made), PyTuple_SetItem(pair, 1, end);
    return pair;
}

PyObject *read_frame(PyObject *object, const Py_buffer *frame) {
    const Program *self = (Program *)object;
    const uint8_t *start = frame->buf;
    if (frame->len < 4 || (int32_t)get32(start) != frame->len - 4) return reject(self->state);
    Input in = {self->state, start + 4, start + frame->len};
    return read_whole(&in, self->root);
}

PyObject *decode_frame(PyObject *object, PyObject *frame) {
    Py_buffer view;
    if (!borrow_bytes(frame, &view)) return NULL;
    PyObject *made = read_frame(object, &view);
    PyBuffer_Release(&view);
    return made;
}

static PyObject *Program_encode(PyObject *object, PyObject *message) {
    const Program *self = (Program *)object;
    Output out;
    begin(&out, self->state);
    int was_on = PyGC_Disable(), written = self->root && write_struct(&out, self->root, message);
    if (was_on) PyGC_Enable();
    return finish(&out, written);
}

static PyObject *Program_encode_frame(PyObject *object, PyObject *const *args, Py_ssize_t count) {
    const Program *self = (Program *)object;
    Output out;
    begin(&out, self->state);
    out.p += 4;
    int was_on = PyGC_Disable(), written = 0;
    if (self->header && self->sources && count)
        written = write_header(&out, self->header, self->sources, args + 1, count - 1) && write_struct(&out, self->root, args[0]);
    if (was_on) PyGC_Enable();
    Py_ssize_t size = out.p - out.start - 4;
    put32(out.start, (uint32_t)size);
    return finish(&out, written && size <= INT32_MAX);
}

static PyObject *convert_whole(
    const Program *self, PyObject *(*convert)(const State *, const Struct *, PyObject *), PyObject *value) {
    int was_on = PyGC_Disable();
    PyObject *made = self->root ? convert(self->state, self->root, value) : NULL;
    if (was_on) PyGC_Enable();
    return made ? made : reject(self->state);
}

static PyObject *Program_to_json(PyObject *object, PyObject *message) {
    return convert_whole((Program *)object, struct_to_json, message);
}

static PyObject *Program_from_json(PyObject *object, PyObject *form) {
    return convert_whole((Program *)object, struct_from_json, form);
}

static PyMethodDef Program_methods[] = {
    {"decode", FAST(Program_decode), METH_FASTCALL, "(data, offset) -> (message, offset after it)"},
    {"decode_frame", decode_frame, METH_O, "(frame) -> an object with header and body"},
    {"encode", Program_encode, METH_O, "(message) -> bytes"},
    {"encode_frame", FAST(Program_encode_frame), METH_FASTCALL, "(message, the header's values, its further fields by name) -> frame"},
    {"to_json", Program_to_json, METH_O, "(message) -> its JSON form"},
    {"from_json", Program_from_json, METH_O, "(JSON form) -> message"},
    {0}};
static PyType_Slot Program_slots[] = {
    {Py_tp_new, Program_new}, {Py_tp_dealloc, free_object}, {Py_tp_traverse, Program_traverse},
    {Py_tp_clear, Program_clear}, {Py_tp_methods, Program_methods},
    {Py_tp_doc, "Reads and writes one version of a message."}, {0}};
static PyType_Spec Program_spec = {
    "kafkaproto.backends.native._native.Program", sizeof(Program), 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC, Program_slots};

PyObject *imported(const char *module, const char *name) {
    PyObject *found = PyImport_ImportModule(module), *value = found ? PyObject_GetAttrString(found, name) : NULL;
    Py_XDECREF(found);
    return value;
}

static int fill_state(State *state) {
    state->refused = imported("kafkaproto.errors", "Refused");
    state->unknown_tag = (PyTypeObject *)imported("kafkaproto.messages.base", "UnknownTag");
    state->zero_uuid = imported("kafkaproto.messages.base", "ZERO_UUID");
    state->no_items = PyTuple_New(0);
    state->sixty_four = PyLong_FromLong(64);
    if (!state->refused || !state->unknown_tag || !state->zero_uuid || !state->no_items || !state->sixty_four) return 0;
    state->uuid_type = (PyTypeObject *)kept((PyObject *)Py_TYPE(state->zero_uuid));
    state->safe_unknown = PyObject_GetAttrString(state->zero_uuid, "is_safe");
    state->uuid_int = slot_of(state->uuid_type, "int");
    state->uuid_is_safe = slot_of(state->uuid_type, "is_safe");
    return state->safe_unknown && state->uuid_int > 0 && state->uuid_is_safe > 0;
}

/* This takes over the reference to the type, which may be NULL.  Returns 0 with an exception. */
static int add_type(PyObject *module, PyObject *type) {
    int added = type && PyModule_AddType(module, (PyTypeObject *)type) == 0;
    Py_XDECREF(type);
    return added;
}

static int fill_module(PyObject *module) {
    State *state = PyModule_GetState(module);
    if (!fill_state(state)) return -1;
    state->program_type = (PyTypeObject *)PyType_FromModuleAndSpec(module, &Program_spec, NULL);
    if (!state->program_type || PyModule_AddType(module, state->program_type) < 0) return -1;
    state->records_type = (PyTypeObject *)PyType_FromModuleAndSpec(module, &records_spec, NULL);
    if (!state->records_type || PyModule_AddType(module, state->records_type) < 0) return -1;
    int added = add_type(module, PyType_FromModuleAndSpec(module, &batches_spec, NULL)) &&
                add_type(module, PyType_FromModuleAndSpec(module, &requests_spec, NULL)) &&
                add_type(module, make_quick_class_type(module));
    return added ? 0 : -1;
}

static int visit_module(PyObject *module, visitproc visit, void *arg) {
    State *state = PyModule_GetState(module);
    Py_VISIT((PyObject *)state->program_type);
    Py_VISIT((PyObject *)state->records_type);
    Py_VISIT(state->refused);
    Py_VISIT((PyObject *)state->unknown_tag);
    Py_VISIT((PyObject *)state->uuid_type);
    Py_VISIT(state->zero_uuid);
    Py_VISIT(state->safe_unknown);
    return 0;
}

static int clear_module(PyObject *module) {
    State *state = PyModule_GetState(module);
    Py_CLEAR(state->program_type);
    Py_CLEAR(state->records_type);
    Py_CLEAR(state->refused);
    Py_CLEAR(state->no_items);
    Py_CLEAR(state->unknown_tag);
    Py_CLEAR(state->uuid_type);
    Py_CLEAR(state->zero_uuid);
    Py_CLEAR(state->safe_unknown);
    Py_CLEAR(state->sixty_four);
    return 0;
}

static void free_module(void *module) { clear_module(module); }

static PyMethodDef functions[] = {
    {"plain_json", plain_json, METH_O, "(value) -> compact JSON, or an empty string if the value is rejected"},
    {"count_records", count_records, METH_VARARGS, "(batches, position) -> (records, position after them)"},
    {0}};

/* The last two slots are for interpreters with a lock of their own, which Python has since 3.12.  Earlier versions don't
 * know this slot, and the header files of the stable ABI of 3.11 don't name it. */
enum { MULTIPLE_INTERPRETERS = 3, PER_INTERPRETER_LOCK = 2 };
static PyModuleDef_Slot slots[] = {{Py_mod_exec, fill_module}, {0}, {0}};
static struct PyModuleDef definition = {
    PyModuleDef_HEAD_INIT, "_native", "The codec in C; native.h says how it works.", sizeof(State), functions, slots,
    visit_module, clear_module, free_module};

PyMODINIT_FUNC PyInit__native(void) {
    if (Py_Version >= 0x030C0000) slots[1] = (PyModuleDef_Slot){MULTIPLE_INTERPRETERS, (void *)PER_INTERPRETER_LOCK};
    return PyModuleDef_Init(&definition);
}
