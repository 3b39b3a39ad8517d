/* JSON values -> compact text, for dumps of millions of small records, where the setup of each json.dumps dominates.
 * It rejects floats and any string that is not plain printable ASCII, so the text is also safe for a terminal. */
#include "wire.h"

enum { MAX_DEPTH = 100 };

static int put_string(Output *out, PyObject *value) {
    Py_ssize_t size;
    const char *text = PyUnicode_CheckExact(value) ? PyUnicode_AsUTF8AndSize(value, &size) : NULL;
    if (!text || !room(out, size + 2)) return 0;
    uint8_t *p = out->p;
    *p++ = '"';
    for (Py_ssize_t i = 0; i < size; i++) {
        uint8_t c = *p++ = (uint8_t)text[i];
        if (c < ' ' || c > '~' || c == '"' || c == '\\') return 0;
    }
    *p++ = '"';
    out->p = p;
    return 1;
}

static int put_integer(Output *out, PyObject *value) {
    int overflow;
    long long number = PyLong_AsLongLongAndOverflow(value, &overflow);
    char digits[20], *end = digits + sizeof digits, *p = end;
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do *--p = (char)('0' + rest % 10); while (rest /= 10);
    if (number < 0) *--p = '-';
    return !overflow && write_bytes(out, p, end - p);
}

static int put_value(Output *out, PyObject *value, int depth) {
    if (PyLong_CheckExact(value)) return put_integer(out, value);
    if (value == Py_None) return write_bytes(out, "null", 4);
    if (PyBool_Check(value)) return value == Py_True ? write_bytes(out, "true", 4) : write_bytes(out, "false", 5);
    int is_list = PyList_CheckExact(value);
    if (!is_list && !PyDict_CheckExact(value)) return put_string(out, value);
    if (depth == MAX_DEPTH || !write_bytes(out, is_list ? "[" : "{", 1)) return 0;
    PyObject *key = NULL, *item = NULL;
    for (Py_ssize_t i = 0, at = 0; is_list ? i < PyList_Size(value) : PyDict_Next(value, &at, &key, &item); i++) {
        if (i && !write_bytes(out, ",", 1)) return 0;
        if (!is_list && !(put_string(out, key) && write_bytes(out, ":", 1))) return 0;
        if (!put_value(out, is_list ? PyList_GetItem(value, i) : item, depth + 1)) return 0;
    }
    return write_bytes(out, is_list ? "]" : "}", 1);
}

PyObject *plain_json(PyObject *module, PyObject *value) {
    Output out;
    begin(&out, PyModule_GetState(module));
    int written = put_value(&out, value, 0);
    PyErr_Clear(); /* a surrogate, or no memory: json.dumps handles or reports it */
    PyObject *text = PyUnicode_FromStringAndSize((char *)out.start, written ? out.p - out.start : 0);
    if (out.start != out.first) PyMem_Free(out.start);
    return text;
}
