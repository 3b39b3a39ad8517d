/* What batches.c needs of records.c. */
#ifndef KAFKAPROTO_RECORDS_H
#define KAFKAPROTO_RECORDS_H

#include "values.h"

enum { OFFSET, TIMESTAMP, KEY, VALUE, HEADERS, RECORD_SLOTS };

typedef struct {
    PyObject_HEAD
    const State *state;
    PyTypeObject *record, *header;
    size_t record_size;
    Py_ssize_t at[RECORD_SLOTS];
} Records;

/* The numbers of a batch's header that depend on its records. */
typedef struct {
    int64_t base_offset, base_timestamp;
    int64_t last_offset_delta, max_timestamp;
} Extent;

/* Returns 0 unless the object is an integer of 64 bits.  It may be NULL, as an empty slot is. */
static inline int get_int64(PyObject *number, int64_t *value) {
    if (!number || !(PyLong_CheckExact(number) || PyLong_Check(number))) return 0;
    int overflow;
    *value = PyLong_AsLongLongAndOverflow(number, &overflow);
    return !overflow;
}

/* A list, or NULL if the bytes are rejected.  An exception may be set. */
PyObject *read_records(Input *in, const Records *self, int64_t count, int64_t base_offset, int64_t base_timestamp);

/* Write records relative to the bases of `extent`, and fill in its other numbers.  Returns 0 if a record is rejected.  An
 * exception may be set. */
int write_records(Output *out, const Records *self, const Items *records, Extent *extent);

#endif
