/* Whole batches of message format 2: their headers, and the calls of the libraries for checksums and compression.
 *
 * Two rules of native.h differ here:
 * - The libraries run Python code.  They are called only while no object is partly built, and no record is being read.
 * - Anything unusual returns None, since an exception would cost more than a small batch. */
#include "records.h"

#include "crc32c.h"

/* Positions and values in the header, as in kafkaproto/records/batch.py. */
enum { LENGTH_AT = 8, LENGTH_END = 12, MAGIC_AT = 16, CRC_AT = 17, CHECKED_FROM = 21, HEADER_SIZE = 61 };
enum { MAGIC = 2, COMPRESSION_MASK = 0x07, LOG_APPEND_TIME = 0x08, CONTROL = 0x20 };

/* The slots of a RecordBatch.  Those before CRC are the signed numbers of the header. */
enum {
    BASE_OFFSET, LEADER_EPOCH, ATTRIBUTES, LAST_OFFSET_DELTA, BASE_TIMESTAMP, MAX_TIMESTAMP, PRODUCER_ID, PRODUCER_EPOCH,
    BASE_SEQUENCE, COUNT, CRC, POSITION, SIZE, DATA, LIMIT, ORIGIN, BATCH_SLOTS
};
static const struct {
    const char *name;
    int at, width;
} FIELDS[BATCH_SLOTS] = {
    {"base_offset", 0, 8}, {"leader_epoch", 12, 4}, {"attributes", 21, 2}, {"last_offset_delta", 23, 4},
    {"base_timestamp", 27, 8}, {"max_timestamp", 35, 8}, {"producer_id", 43, 8}, {"producer_epoch", 51, 2},
    {"base_sequence", 53, 4}, {"count", 57, 4},
    {.name = "crc"}, {.name = "position"}, {.name = "size"}, {.name = "data"}, {.name = "limit"},
    {.name = "origin"}};

typedef struct {
    PyObject_HEAD
    Records *records;
    PyTypeObject *batch;
    PyObject *compressors, *decompressors; /* dictionaries of functions, by codec */
    PyObject *crc32c;                      /* imported at its first use, which keeps the codec's import quick */
    PyObject *zero;
    int has_crc_instruction;
    Py_ssize_t at[BATCH_SLOTS];
} Batches;

static PyObject *Batches_new(PyTypeObject *type, PyObject *args, PyObject *keywords) {
    const State *state = PyType_GetModuleState(type);
    PyObject *records, *batch, *compressors, *decompressors;
    (void)keywords;
    if (!PyArg_ParseTuple(args, "O!O!O!O!", state->records_type, &records, &PyType_Type, &batch, &PyDict_Type, &compressors,
                          &PyDict_Type, &decompressors)) return NULL;
    Batches *self = (Batches *)new_object(type);
    if (!self) return NULL;
    self->records = (Records *)kept(records);
    self->batch = (PyTypeObject *)kept(batch);
    self->compressors = kept(compressors);
    self->decompressors = kept(decompressors);
    self->zero = PyLong_FromLong(0); /* a small number needs no memory */
#ifdef HAS_CRC_CODE
    self->has_crc_instruction = has_crc_instruction();
#endif
    for (int i = 0; self && i < BATCH_SLOTS; i++)
        if ((self->at[i] = slot_of(self->batch, FIELDS[i].name)) < 0) Py_CLEAR(self);
    return (PyObject *)self;
}

static int Batches_traverse(PyObject *object, visitproc visit, void *arg) {
    Batches *self = (Batches *)object;
    Py_VISIT((PyObject *)Py_TYPE(object));
    Py_VISIT((PyObject *)self->records);
    Py_VISIT((PyObject *)self->batch);
    Py_VISIT(self->compressors);
    Py_VISIT(self->decompressors);
    Py_VISIT(self->crc32c);
    return 0;
}

/* After this, every call returns None. */
static int Batches_clear(PyObject *object) {
    Batches *self = (Batches *)object;
    Py_CLEAR(self->batch);
    Py_CLEAR(self->records);
    Py_CLEAR(self->compressors);
    Py_CLEAR(self->decompressors);
    Py_CLEAR(self->crc32c);
    Py_CLEAR(self->zero);
    return 0;
}

/* Leave the call to Python.  A ValueError is about the input, so Python will raise it again, with its location. */
static PyObject *decline(void) {
    if (PyErr_Occurred() && !PyErr_ExceptionMatches(PyExc_ValueError)) return NULL;
    PyErr_Clear();
    return kept(Py_None);
}

static inline int64_t get_field(const uint8_t *header, int field) {
    const uint8_t *p = header + FIELDS[field].at;
    switch (FIELDS[field].width) {
    case 2: return (int16_t)get16(p);
    case 4: return (int32_t)get32(p);
    default: return (int64_t)get64(p);
    }
}

/* Returns 0 if the value does not fit. */
static inline int put_field(uint8_t *header, int field, int64_t value) {
    uint8_t *p = header + FIELDS[field].at;
    switch (FIELDS[field].width) {
    case 2: put16(p, (uint16_t)value); break;
    case 4: put32(p, (uint32_t)value); break;
    default: put64(p, (uint64_t)value);
    }
    return get_field(header, field) == value;
}

/* The size of the batch at `position`, or 0 unless it is complete, in format 2, and has a valid count. */
static Py_ssize_t measure_batch(const uint8_t *data, Py_ssize_t data_size, int64_t position) {
    if (position < 0 || data_size - position < HEADER_SIZE) return 0;
    const uint8_t *header = data + position;
    int64_t size = LENGTH_END + (int64_t)(int32_t)get32(header + LENGTH_AT);
    if (size < HEADER_SIZE || size > data_size - position) return 0;
    return header[MAGIC_AT] == MAGIC && get_field(header, COUNT) >= 0 ? (Py_ssize_t)size : 0;
}

/* The checksum of a batch, or -1 with an exception. */
static int64_t compute_checksum(Batches *self, const uint8_t *batch, Py_ssize_t size) {
    char *start = (char *)batch + CHECKED_FROM;
    size -= CHECKED_FROM;
#ifdef HAS_CRC_CODE
    enum { MAX_SMALL_SIZE = 4096 }; /* beyond this the library is quicker, since it works on three parts at once */
    if (self->has_crc_instruction && size <= MAX_SMALL_SIZE) return compute_crc(start, (size_t)size);
#endif
    if (!self->crc32c) {
        PyObject *function = imported("crc32c", "crc32c");
        if (!function) return -1;
        /* Another thread may have run during the import. */
        if (self->crc32c) Py_DECREF(function);
        else self->crc32c = function;
    }
    PyObject *bytes = PyMemoryView_FromMemory(start, size, PyBUF_READ);
    PyObject *result = bytes ? PyObject_CallFunctionObjArgs(self->crc32c, bytes, NULL) : NULL;
    int64_t checksum = result ? PyLong_AsLongLong(result) : -1;
    Py_XDECREF(bytes);
    Py_XDECREF(result);
    return checksum;
}

/* Compress or decompress the input.  `limit` may be NULL.  Returns bytes, or NULL; an exception may be set. */
static PyObject *convert(PyObject *functions, int64_t attributes, const Input *in, PyObject *limit) {
    PyObject *codec = PyLong_FromLong(attributes & COMPRESSION_MASK);
    PyObject *function = codec ? Py_XNewRef(PyDict_GetItemWithError(functions, codec)) : NULL;
    PyObject *data = function ? PyBytes_FromStringAndSize((const char *)in->p, left(in)) : NULL;
    PyObject *result = data ? PyObject_CallFunctionObjArgs(function, data, limit, NULL) : NULL;
    Py_XDECREF(codec);
    Py_XDECREF(function);
    Py_XDECREF(data);
    if (result && !PyBytes_CheckExact(result)) Py_CLEAR(result);
    return result;
}

/* ---- Reading */

enum { DATA_ARG, POSITION_ARG, VERIFY_ARG, LIMIT_ARG, HEADER_ARGS };

/* The batch that begins at `start` in the bytes object `data`, or None. */
static PyObject *read_header(Batches *self, PyObject *data, int64_t start, PyObject *origin, PyObject *const *args) {
    const uint8_t *first = (const uint8_t *)PyBytes_AsString(data);
    Py_ssize_t size = measure_batch(first, Py_SIZE(data), start);
    if (!size) return decline();
    const uint8_t *header = first + start;
    int64_t crc = get32(header + CRC_AT);
    if (args[VERIFY_ARG] != Py_False && compute_checksum(self, header, size) != crc) return decline();

    PyObject *batch = new_object(self->batch);
    if (!batch) return NULL;
    SLOT(batch, self->at[DATA]) = kept(data);
    SLOT(batch, self->at[ORIGIN]) = kept(origin);
    SLOT(batch, self->at[POSITION]) = kept(args[POSITION_ARG]);
    SLOT(batch, self->at[LIMIT]) = kept(args[LIMIT_ARG]);
    int is_filled = (SLOT(batch, self->at[SIZE]) = PyLong_FromSsize_t(size)) &&
                    (SLOT(batch, self->at[CRC]) = PyLong_FromLongLong(crc));
    for (int i = 0; is_filled && i < CRC; i++) {
        int64_t value = get_field(header, i);
        /* Neighbours are often equal, as both timestamps are for one record. */
        int is_repeated = i > 0 && value == get_field(header, i - 1);
        PyObject *number = is_repeated ? kept(SLOT(batch, self->at[i - 1])) : PyLong_FromLongLong(value);
        SLOT(batch, self->at[i]) = number;
        is_filled = number != NULL;
    }
    if (!is_filled) Py_CLEAR(batch);
    return batch;
}

static PyObject *Batches_read_header(PyObject *object, PyObject *const *args, Py_ssize_t arg_count) {
    Batches *self = (Batches *)object;
    int64_t position;
    if (!self->batch || arg_count != HEADER_ARGS || !get_int64(args[POSITION_ARG], &position)) return decline();
    if (PyBytes_CheckExact(args[DATA_ARG])) return read_header(self, args[DATA_ARG], position, self->zero, args);

    /* Any other buffer may change, so the batch gets a copy of its own bytes. */
    Py_buffer view;
    if (PyObject_GetBuffer(args[DATA_ARG], &view, PyBUF_SIMPLE) < 0) return PyErr_Clear(), decline();
    Py_ssize_t size = measure_batch(view.buf, view.len, position);
    PyObject *copy = size ? PyBytes_FromStringAndSize((const char *)view.buf + position, size) : NULL;
    PyBuffer_Release(&view);
    PyObject *batch = copy ? read_header(self, copy, 0, args[POSITION_ARG], args) : decline();
    Py_XDECREF(copy);
    return batch;
}

/* Returns 0 with an exception if there is no memory. */
static int set_timestamps(const Records *self, PyObject *records, int64_t timestamp) {
    PyObject *number = PyLong_FromLongLong(timestamp);
    if (!number) return 0;
    for (Py_ssize_t i = 0; i < PyList_Size(records); i++) {
        PyObject **slot = &SLOT(PyList_GetItem(records, i), self->at[TIMESTAMP]);
        Py_DECREF(*slot);
        *slot = kept(number);
    }
    Py_DECREF(number);
    return 1;
}

/* The numbers come from the object and not from its bytes, since a program may have changed them. */
static PyObject *Batches_read_records(PyObject *object, PyObject *batch) {
    static const int NEEDED[] = {BASE_OFFSET, ATTRIBUTES, BASE_TIMESTAMP, MAX_TIMESTAMP, COUNT, POSITION, SIZE, ORIGIN};
    const Batches *self = (Batches *)object;
    int64_t numbers[BATCH_SLOTS];
    if (Py_TYPE(batch) != self->batch) return decline();
    for (size_t i = 0; i < sizeof NEEDED / sizeof *NEEDED; i++)
        if (!get_int64(SLOT(batch, self->at[NEEDED[i]]), &numbers[NEEDED[i]])) return decline();
    PyObject *data = SLOT(batch, self->at[DATA]), *limit = SLOT(batch, self->at[LIMIT]);
    if (!limit || !data || !PyBytes_CheckExact(data) || numbers[ORIGIN] < 0 || numbers[POSITION] < numbers[ORIGIN])
        return decline();
    int64_t start = numbers[POSITION] - numbers[ORIGIN];
    if (numbers[SIZE] < HEADER_SIZE || numbers[SIZE] > Py_SIZE(data) - start) return decline();

    const uint8_t *header = (const uint8_t *)PyBytes_AsString(data) + start;
    Input in = {self->records->state, header + HEADER_SIZE, header + numbers[SIZE]};
    PyObject *decompressed = NULL;
    if (numbers[ATTRIBUTES] & COMPRESSION_MASK) {
        decompressed = convert(self->decompressors, numbers[ATTRIBUTES], &in, kept(limit));
        Py_DECREF(limit);
        if (!decompressed) return decline();
        in.p = (const uint8_t *)PyBytes_AsString(decompressed);
        in.end = in.p + Py_SIZE(decompressed);
    }
    PyObject *records = read_records(&in, self->records, numbers[COUNT], numbers[BASE_OFFSET], numbers[BASE_TIMESTAMP]);
    if (left(&in)) Py_CLEAR(records);
    Py_XDECREF(decompressed);
    if (records && numbers[ATTRIBUTES] & LOG_APPEND_TIME && !set_timestamps(self->records, records, numbers[MAX_TIMESTAMP]))
        Py_CLEAR(records);
    return records ? records : decline();
}

/* A call of this object is RecordBatch.__iter__, which as a function in Python would take a seventh of a small batch's time. */
static PyObject *Batches_call(PyObject *object, PyObject *args, PyObject *keywords) {
    enum { MAX_COUNT = 1024 }; /* Python decodes more records in chunks, which bounds their memory */
    const Batches *self = (Batches *)object;
    PyObject *batch = PyTuple_GetItem(args, 0);
    int64_t count;
    (void)keywords;
    if (!batch) return NULL;
    int is_small = Py_TYPE(batch) == self->batch && get_int64(SLOT(batch, self->at[COUNT]), &count) && count <= MAX_COUNT;
    PyObject *records = is_small ? Batches_read_records(object, batch) : decline();
    if (!records) return NULL;
    PyObject *iterator = records == Py_None ? PyObject_CallMethod(batch, "_iter_in_chunks", NULL) : PyObject_GetIter(records);
    Py_DECREF(records);
    return iterator;
}

/* Bind that call to a batch, as for any method. */
static PyObject *Batches_bind(PyObject *object, PyObject *batch, PyObject *type) {
    (void)type;
    if (!batch || batch == Py_None) return kept(object);
    PyObject *method_type = imported("types", "MethodType");
    PyObject *method = method_type ? PyObject_CallFunctionObjArgs(method_type, object, batch, NULL) : NULL;
    Py_XDECREF(method_type);
    return method;
}

/* As count_records in kafkaproto/records/backend.py. */
PyObject *count_records(PyObject *module, PyObject *args) {
    const uint8_t *data;
    Py_ssize_t data_size, position, size;
    long long total = 0;
    (void)module;
    if (!PyArg_ParseTuple(args, "y#n", &data, &data_size, &position)) return NULL;
    while ((size = measure_batch(data, data_size, position)) && !(get_field(data + position, ATTRIBUTES) & CONTROL)) {
        total += get_field(data + position, COUNT);
        position += size;
    }
    return Py_BuildValue("Ln", total, position);
}

/* ---- Writing */

/* The header fields that `write` gets after the records. */
static const int GIVEN[] = {
    BASE_OFFSET, LEADER_EPOCH, ATTRIBUTES, BASE_TIMESTAMP, MAX_TIMESTAMP, PRODUCER_ID, PRODUCER_EPOCH, BASE_SEQUENCE};
enum { GIVEN_COUNT = sizeof GIVEN / sizeof *GIVEN };

static int compress_records(Output *out, const Batches *self, int64_t attributes) {
    Input records = {out->state, out->start + HEADER_SIZE, out->p};
    PyObject *compressed = convert(self->compressors, attributes, &records, NULL);
    out->p = out->start + HEADER_SIZE;
    int written = compressed && write_bytes(out, PyBytes_AsString(compressed), Py_SIZE(compressed));
    Py_XDECREF(compressed);
    return written;
}

static int write_batch(Output *out, Batches *self, const Items *records, int64_t *numbers) {
    Extent extent = {.base_offset = numbers[BASE_OFFSET], .base_timestamp = numbers[BASE_TIMESTAMP]};
    out->p += HEADER_SIZE;
    if (!write_records(out, self->records, records, &extent)) return 0;
    if (numbers[ATTRIBUTES] & COMPRESSION_MASK && !compress_records(out, self, numbers[ATTRIBUTES])) return 0;
    Py_ssize_t size = out->p - out->start;
    if (size > INT32_MAX) return 0;

    numbers[COUNT] = records->count;
    numbers[LAST_OFFSET_DELTA] = extent.last_offset_delta;
    if (!(numbers[ATTRIBUTES] & LOG_APPEND_TIME)) numbers[MAX_TIMESTAMP] = extent.max_timestamp;
    for (int i = 0; i < CRC; i++)
        if (!put_field(out->start, i, numbers[i])) return 0;
    put32(out->start + LENGTH_AT, (uint32_t)(size - LENGTH_END));
    out->start[MAGIC_AT] = MAGIC;
    int64_t checksum = compute_checksum(self, out->start, size);
    put32(out->start + CRC_AT, (uint32_t)checksum);
    return checksum >= 0;
}

static PyObject *Batches_write(PyObject *object, PyObject *const *args, Py_ssize_t arg_count) {
    Batches *self = (Batches *)object;
    Items records;
    int64_t numbers[CRC];
    if (!self->batch || arg_count != 1 + GIVEN_COUNT || !items_of(args[0], &records) || !records.count) return decline();
    for (int i = 0; i < GIVEN_COUNT; i++)
        if (!get_int64(args[1 + i], &numbers[GIVEN[i]])) return decline();
    Output out;
    begin(&out, self->records->state);
    if (write_batch(&out, self, &records, numbers)) return finish(&out, 1);
    discard(&out);
    return decline();
}

static PyMethodDef Batches_methods[] = {
    {"read_header", FAST(Batches_read_header), METH_FASTCALL, "(data, position, verify, limit) -> batch or None"},
    {"read_records", Batches_read_records, METH_O, "(batch) -> records or None"},
    {"write", FAST(Batches_write), METH_FASTCALL, "(records, header fields) -> bytes or None"},
    {0}};
static PyType_Slot Batches_slots[] = {
    {Py_tp_new, Batches_new}, {Py_tp_dealloc, free_object}, {Py_tp_traverse, Batches_traverse},
    {Py_tp_clear, Batches_clear}, {Py_tp_call, Batches_call}, {Py_tp_descr_get, Batches_bind},
    {Py_tp_methods, Batches_methods}, {Py_tp_doc, "Reads and writes whole batches."}, {0}};
PyType_Spec batches_spec = {
    "kafkaproto.backends.native._native.Batches", sizeof(Batches), 0,
    Py_TPFLAGS_DEFAULT | Py_TPFLAGS_HAVE_GC | Py_TPFLAGS_METHOD_DESCRIPTOR, Batches_slots};
