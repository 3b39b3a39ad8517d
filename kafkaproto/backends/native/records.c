/* The records of a batch.  Their numbers are varints in zigzag form, with 32 or 64 bits: 0, -1, 1, -2 and so on are
 * written as 0, 1, 2, 3. */
#include "records.h"

static const char *const NAMES[RECORD_SLOTS] = {"offset", "timestamp", "key", "value", "headers"};

static PyObject *Records_new(PyTypeObject *type, PyObject *args, PyObject *keywords) {
    PyObject *record, *header;
    (void)keywords;
    if (!PyArg_ParseTuple(args, "OO", &record, &header)) return NULL;
    Records *self = (Records *)new_object(type);
    if (!self) return NULL;
    self->state = PyType_GetModuleState(type);
    self->record = (PyTypeObject *)kept(record), self->header = (PyTypeObject *)kept(header);
    for (int i = 0; self && i < RECORD_SLOTS; i++)
        if ((self->at[i] = slot_of(self->record, NAMES[i])) < 0) Py_CLEAR(self);
    PyObject *size = self ? PyObject_GetAttrString(record, "__basicsize__") : NULL;
    if (size) self->record_size = PyLong_AsSize_t(size);
    else Py_CLEAR(self);
    Py_XDECREF(size);
    return (PyObject *)self;
}

static int Records_traverse(PyObject *object, visitproc visit, void *arg) {
    Py_VISIT((PyObject *)Py_TYPE(object));
    Py_VISIT((PyObject *)((Records *)object)->record);
    Py_VISIT((PyObject *)((Records *)object)->header);
    return 0;
}

/* After this, every call is rejected. */
static int Records_clear(PyObject *object) {
    Py_CLEAR(((Records *)object)->record);
    Py_CLEAR(((Records *)object)->header);
    return 0;
}

/* ---- Reading */

/* Returns 0 for bits beyond the 32 or 64. */
static inline int read_zigzag(Input *in, int bits, int64_t *value) {
    uint64_t found = 0;
    for (int shift = 0; shift < bits && in->p < in->end; shift += 7) {
        uint8_t byte = *in->p++;
        uint64_t part = byte & 127;
        if (bits - shift < 7 && part >> (bits - shift)) return 0;
        found |= part << shift;
        if (byte < 128) {
            *value = (int64_t)(found >> 1) ^ -(int64_t)(found & 1);
            return 1;
        }
    }
    return 0;
}

/* Bytes or text after their length.  A negative length means null, which a text can't be. */
static PyObject *read_sized(Input *in, int is_text) {
    int64_t size;
    if (!read_zigzag(in, 32, &size) || size > left(in)) return NULL;
    if (size < 0) return is_text ? NULL : kept(Py_None);
    in->p += size;
    return is_text ? read_text(in->p - size, size) : PyBytes_FromStringAndSize((const char *)in->p - size, size);
}

static PyObject *read_header(Input *in, const Records *self) {
    PyObject *key = read_sized(in, 1), *value = key ? read_sized(in, 0) : NULL;
    PyObject *made = value ? PyType_GenericAlloc(self->header, 2) : NULL;
    if (made) {
        PyTuple_SetItem(made, 0, key), PyTuple_SetItem(made, 1, value);
        return made;
    }
    Py_XDECREF(key), Py_XDECREF(value);
    return NULL;
}

static PyObject *read_headers(Input *in, const Records *self) {
    int64_t count;
    if (!read_zigzag(in, 32, &count) || count < 0 || count > left(in)) return NULL;
    if (!count) return kept(self->state->no_items);
    PyObject *headers = PyTuple_New((Py_ssize_t)count);
    for (Py_ssize_t i = 0; headers && i < count; i++) {
        PyObject *header = read_header(in, self);
        if (header) PyTuple_SetItem(headers, i, header);
        else Py_CLEAR(headers);
    }
    return headers;
}

/* Read what is before the key, and return where the record ends. */
static const uint8_t *start_record(Input *in, int64_t *timestamp, int64_t *offset) {
    int64_t size;
    if (!read_zigzag(in, 32, &size) || size < 1 || size > left(in)) return NULL;
    const uint8_t *end = in->p + size;
    in->p++; /* attributes, to which no release gives a meaning */
    return read_zigzag(in, 64, timestamp) && read_zigzag(in, 32, offset) && *offset >= 0 ? end : NULL;
}

static PyObject *read_record(Input *in, const Records *self, int64_t base_offset, int64_t base_timestamp) {
    int64_t timestamp, offset;
    const uint8_t *end = start_record(in, &timestamp, &offset);
    if (!end) return NULL;
    /* A sum beyond 64 bits is left to Python's unbounded integers. */
    if (__builtin_add_overflow(offset, base_offset, &offset) || __builtin_add_overflow(timestamp, base_timestamp, &timestamp))
        return NULL;
    /* Unlike new_object, this does not register it with the garbage collector, which `untracked` would have to undo. */
    PyObject *made = PyObject_GC_New(PyObject, self->record);
    if (made) memset(made + 1, 0, self->record_size - sizeof(PyObject));
    if (made && (SLOT(made, self->at[OFFSET]) = PyLong_FromLongLong(offset)) &&
        (SLOT(made, self->at[TIMESTAMP]) = PyLong_FromLongLong(timestamp)) &&
        (SLOT(made, self->at[KEY]) = read_sized(in, 0)) && (SLOT(made, self->at[VALUE]) = read_sized(in, 0)) &&
        (SLOT(made, self->at[HEADERS]) = read_headers(in, self)) && in->p == end) return made;
    Py_XDECREF(made);
    return NULL;
}

PyObject *read_records(Input *in, const Records *self, int64_t count, int64_t base_offset, int64_t base_timestamp) {
    enum { MIN_RECORD_SIZE = 7 };
    if (!self->record || count < 0 || count > left(in) / MIN_RECORD_SIZE) return NULL;
    int was_on = PyGC_Disable(); /* as for messages */
    PyObject *records = PyList_New((Py_ssize_t)count);
    for (Py_ssize_t i = 0; records && i < count; i++) {
        PyObject *record = read_record(in, self, base_offset, base_timestamp);
        if (record) PyList_SetItem(records, i, record);
        else Py_CLEAR(records);
    }
    if (was_on) PyGC_Enable();
    return records;
}

static PyObject *Records_read(PyObject *object, PyObject *args) {
    const Records *self = (Records *)object;
    PyObject *data;
    Py_ssize_t start, count;
    long long base_offset, base_timestamp;
    if (!PyArg_ParseTuple(args, "SnnLL", &data, &start, &count, &base_offset, &base_timestamp)) return NULL;
    const uint8_t *first = (const uint8_t *)PyBytes_AsString(data);
    Py_ssize_t size = PyBytes_Size(data);
    if (start < 0 || start > size) return reject(self->state);
    Input in = {self->state, first + start, first + size};
    PyObject *records = read_records(&in, self, count, base_offset, base_timestamp);
    return records ? Py_BuildValue("Nn", records, (Py_ssize_t)(in.p - first)) : reject(self->state);
}

/* ---- Reading the metadata log */

enum { PREFIX = 3 }; /* frame version, key and version of a metadata record: nearly always a byte each */

/* The message in one record, with what `readers` says of it.  Of the record itself nothing else is kept. */
static PyObject *read_entry(Input *in, PyObject *readers, PyTypeObject *type) {
    int64_t timestamp, offset, key, length, headers;
    const uint8_t *end = start_record(in, &timestamp, &offset);
    if (!end || !read_zigzag(in, 32, &key) || key > left(in)) return NULL;
    in->p += key > 0 ? key : 0;
    if (!read_zigzag(in, 32, &length) || length < PREFIX || length > left(in)) return NULL;
    PyObject *prefix = PyBytes_FromStringAndSize((const char *)in->p, PREFIX);
    PyObject *reader = prefix ? PyDict_GetItemWithError(readers, prefix) : NULL; /* (Program, version) */
    Py_XDECREF(prefix);
    const Struct *s = reader && PyTuple_CheckExact(reader) && PyTuple_Size(reader) == 2 ?
                      struct_of(in->state, PyTuple_GetItem(reader, 0)) : NULL;
    if (!s) return NULL;
    Input value = {in->state, in->p + PREFIX, in->p + length};
    PyObject *message = read_struct(&value, s);
    in->p += length;
    int whole = message && value.p == value.end && read_zigzag(in, 32, &headers) && !headers && in->p == end;
    PyObject *made = whole ? PyType_GenericAlloc(type, 2) : NULL;
    if (!made) {
        Py_XDECREF(message);
        return NULL;
    }
    PyTuple_SetItem(made, 0, message), PyTuple_SetItem(made, 1, kept(PyTuple_GetItem(reader, 1)));
    return made;
}

static PyObject *Records_read_metadata(PyObject *object, PyObject *args) {
    const Records *self = (Records *)object;
    PyObject *data, *readers, *type;
    Py_ssize_t start, count;
    if (!PyArg_ParseTuple(args, "SnnO!O!", &data, &start, &count, &PyDict_Type, &readers, &PyType_Type, &type)) return NULL;
    const uint8_t *first = (const uint8_t *)PyBytes_AsString(data);
    Py_ssize_t size = PyBytes_Size(data);
    if (!self->record || start < 0 || start > size || count < 0 || count > size - start) return reject(self->state);
    if (!PyType_IsSubtype((PyTypeObject *)type, &PyTuple_Type)) return reject(self->state);
    Input in = {self->state, first + start, first + size};
    int was_on = PyGC_Disable(); /* as for messages */
    PyObject *entries = PyTuple_New(count);
    for (Py_ssize_t i = 0; entries && i < count; i++) {
        PyObject *entry = read_entry(&in, readers, (PyTypeObject *)type);
        if (entry) PyTuple_SetItem(entries, i, entry);
        else Py_CLEAR(entries);
    }
    if (was_on) PyGC_Enable();
    return entries ? Py_BuildValue("Nn", entries, (Py_ssize_t)(in.p - first)) : reject(self->state);
}

/* ---- Writing */

static inline uint64_t zigzag(int64_t value) { return (uint64_t)value << 1 ^ (uint64_t)(value >> 63); }

static int write_number(Output *out, int64_t value) {
    if (!room(out, 10)) return 0;
    out->p = put_varint(out->p, zigzag(value));
    return 1;
}

static inline int write_counted(Output *out, const void *data, Py_ssize_t size) {
    return size <= INT32_MAX && write_number(out, size) && write_bytes(out, data, size);
}

static int write_sized(Output *out, PyObject *value) {
    if (value == Py_None) return write_number(out, -1);
    if (PyBytes_CheckExact(value)) return write_counted(out, PyBytes_AsString(value), Py_SIZE(value));
    Py_buffer view;
    if (!is_blob(value) || PyObject_GetBuffer(value, &view, PyBUF_SIMPLE) < 0) return PyErr_Clear(), 0;
    int written = write_counted(out, view.buf, view.len);
    PyBuffer_Release(&view);
    return written;
}

static int write_headers(Output *out, const Records *self, PyObject *headers) {
    Items items;
    int written = items_of(headers, &items) && write_number(out, items.count);
    for (Py_ssize_t i = 0; written && i < items.count; i++) {
        PyObject *header = item(&items, i);
        if ((Py_TYPE(header) != self->header && !PyTuple_CheckExact(header)) || Py_SIZE(header) != 2) return 0;
        PyObject *key = PyTuple_GetItem(header, 0);
        Py_ssize_t size;
        const char *text = PyUnicode_Check(key) ? PyUnicode_AsUTF8AndSize(key, &size) : NULL;
        written = text && write_counted(out, text, size) && write_sized(out, PyTuple_GetItem(header, 1));
    }
    return written;
}

/* `extent` describes the previous records.  Offsets must ascend. */
static int write_record(Output *out, const Records *self, PyObject *record, Extent *extent) {
    if (Py_TYPE(record) != self->record) return 0;
    PyObject *held[RECORD_SLOTS];
    for (int i = 0; i < RECORD_SLOTS; i++)
        if (!(held[i] = SLOT(record, self->at[i]))) return 0;
    int64_t offset, timestamp;
    if (!get_int64(held[OFFSET], &offset) || !get_int64(held[TIMESTAMP], &timestamp)) return 0;
    if (timestamp > extent->max_timestamp) extent->max_timestamp = timestamp;
    if (__builtin_sub_overflow(offset, extent->base_offset, &offset)) return 0;
    if (__builtin_sub_overflow(timestamp, extent->base_timestamp, &timestamp)) return 0;
    if (offset <= extent->last_offset_delta || offset > INT32_MAX) return 0;
    extent->last_offset_delta = offset;
    Py_ssize_t behind_size = reserve(out);
    return behind_size > 0 && write_bytes(out, "", 1) && write_number(out, timestamp) && write_number(out, offset) &&
           write_sized(out, held[KEY]) && write_sized(out, held[VALUE]) && write_headers(out, self, held[HEADERS]) &&
           fill(out, behind_size, zigzag(out->p - out->start - behind_size));
}

int write_records(Output *out, const Records *self, const Items *records, Extent *extent) {
    extent->last_offset_delta = -1;
    extent->max_timestamp = INT64_MIN;
    int was_on = PyGC_Disable(), written = 1;
    for (Py_ssize_t i = 0; written && i < records->count; i++) written = write_record(out, self, item(records, i), extent);
    if (was_on) PyGC_Enable();
    return written;
}

static PyMethodDef Records_methods[] = {
    {"read", Records_read, METH_VARARGS, "(data, start, count, base offset, base timestamp) -> (records, offset after them)"},
    {"read_metadata", Records_read_metadata, METH_VARARGS,
     "(data, start, count, {first bytes: (program, version)}, type of pairs) -> ((message, version) pairs, offset after them)"},
    {0}};
static PyType_Slot Records_slots[] = {
    {Py_tp_new, Records_new}, {Py_tp_dealloc, free_object}, {Py_tp_traverse, Records_traverse},
    {Py_tp_clear, Records_clear},
    {Py_tp_methods, Records_methods}, {Py_tp_doc, "Reads the records of batches."}, {0}};
PyType_Spec records_spec = {
    "kafkaproto.backends.native._native.Records", sizeof(Records), 0, Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC, Records_slots};
