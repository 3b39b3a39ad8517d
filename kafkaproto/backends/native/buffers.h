/* The bytes of any buffer that a caller passes.  kafkaproto/common/buffers.py gives Python code the same bytes. */
#ifndef KAFKAPROTO_BUFFERS_H
#define KAFKAPROTO_BUFFERS_H

#include "native.h"

/* Fill the view's `buf` and `len` with the same bytes as bytes(data).  Only a buffer with gaps is copied.
 * Returns 0 with an exception, or 1, after which the caller must call PyBuffer_Release.
 * Both calls may run Python code, so they belong before and after the work on messages. */
static inline int borrow_bytes(PyObject *data, Py_buffer *view) {
    if (PyObject_GetBuffer(data, view, PyBUF_SIMPLE) == 0) return 1;
    if (!PyObject_CheckBuffer(data)) return 0;
    PyErr_Clear();
    PyObject *copy = PyBytes_FromObject(data);
    int borrowed = copy && PyObject_GetBuffer(copy, view, PyBUF_SIMPLE) == 0;
    Py_XDECREF(copy); /* the view has its own reference */
    return borrowed;
}

#endif
