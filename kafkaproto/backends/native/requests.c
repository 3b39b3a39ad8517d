/* Requests of any kind.  For a short one, finding its reader takes Python as long as reading it. */
#include "buffers.h"

typedef struct {
    PyObject_HEAD
    PyObject *readers;   /* decode_frame methods, by the frame's API key and version bytes */
    PyObject *otherwise; /* decodes the frame if it has no reader yet, or that reader rejects it */
} Requests;

static PyObject *Requests_new(PyTypeObject *type, PyObject *args, PyObject *keywords) {
    PyObject *readers, *otherwise;
    (void)keywords;
    if (!PyArg_ParseTuple(args, "O!O", &PyDict_Type, &readers, &otherwise)) return NULL;
    Requests *self = (Requests *)new_object(type);
    if (self) self->readers = kept(readers), self->otherwise = kept(otherwise);
    return (PyObject *)self;
}

static int Requests_traverse(PyObject *object, visitproc visit, void *arg) {
    Py_VISIT((PyObject *)Py_TYPE(object));
    Py_VISIT(((Requests *)object)->readers);
    Py_VISIT(((Requests *)object)->otherwise);
    return 0;
}

/* After this, every call is an error. */
static int Requests_clear(PyObject *object) {
    Py_CLEAR(((Requests *)object)->readers);
    Py_CLEAR(((Requests *)object)->otherwise);
    return 0;
}

static PyObject *Requests_decode(PyObject *object, PyObject *const *args, Py_ssize_t count, PyObject *keywords) {
    const Requests *self = (Requests *)object;
    Py_ssize_t named = keywords ? PyTuple_Size(keywords) : 0;
    if (count + named != 1 || (named && PyUnicode_CompareWithASCIIString(PyTuple_GetItem(keywords, 0), "frame")))
        return PyErr_Format(PyExc_TypeError, "decode_request() takes exactly one argument, 'frame'");
    PyObject *frame = args[0], *made = NULL;
    Py_buffer view;
    if (!borrow_bytes(frame, &view)) return NULL;
    if (self->readers && view.len >= 8) {
        PyObject *kind = PyBytes_FromStringAndSize((const char *)view.buf + 4, 4);
        PyObject *reader = kind ? PyDict_GetItemWithError(self->readers, kind) : NULL;
        Py_XDECREF(kind);
        if (reader && PyCFunction_GetFunction(reader) == decode_frame) made = read_frame(PyCFunction_GetSelf(reader), &view);
    }
    PyBuffer_Release(&view);
    if (made) return made;
    PyErr_Clear();
    return PyObject_CallFunctionObjArgs(self->otherwise, frame, NULL);
}

static PyMethodDef Requests_methods[] = {
    {"decode", (PyCFunction)(void (*)(void))Requests_decode, METH_FASTCALL | METH_KEYWORDS,
     "decode($self, /, frame)\n--\n\nDecode a request frame of any API key and version."}, {0}};
static PyType_Slot Requests_slots[] = {
    {Py_tp_new, Requests_new}, {Py_tp_dealloc, free_object}, {Py_tp_traverse, Requests_traverse},
    {Py_tp_clear, Requests_clear}, {Py_tp_methods, Requests_methods}, {Py_tp_doc, "Reads requests of any kind."}, {0}};
PyType_Spec requests_spec = {
    "kafkaproto.backends.native._native.Requests", sizeof(Requests), 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC, Requests_slots};
