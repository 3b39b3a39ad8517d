/* The wire format of numbers and lengths. */
#ifndef KAFKAPROTO_WIRE_H
#define KAFKAPROTO_WIRE_H

#include "native.h"

/* Numbers of fixed size are big endian.  Compilers make one instruction of each of these. */
static inline uint16_t get16(const uint8_t *p) { return (uint16_t)(p[0] << 8 | p[1]); }
static inline uint32_t get32(const uint8_t *p) {
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}
static inline uint64_t get64(const uint8_t *p) { return (uint64_t)get32(p) << 32 | get32(p + 4); }
static inline void put16(uint8_t *p, uint16_t value) { p[0] = (uint8_t)(value >> 8), p[1] = (uint8_t)value; }
static inline void put32(uint8_t *p, uint32_t value) { put16(p, (uint16_t)(value >> 16)), put16(p + 2, (uint16_t)value); }
static inline void put64(uint8_t *p, uint64_t value) { put32(p, (uint32_t)(value >> 32)), put32(p + 4, (uint32_t)value); }

static inline Py_ssize_t left(const Input *in) { return in->end - in->p; }

/* An unsigned varint of 32 bits.  Bits beyond these are ignored, as in Kafka.  Returns 0 if there is none. */
static inline int read_varint(Input *in, uint32_t *value) {
    if (in->p < in->end && *in->p < 128) {
        *value = *in->p++;
        return 1;
    }
    uint64_t found = 0;
    for (int shift = 0; shift < 7 * MAX_VARINT_BYTES && in->p < in->end; shift += 7) {
        uint8_t byte = *in->p++;
        found |= (uint64_t)(byte & 127) << shift;
        if (byte < 128) {
            *value = (uint32_t)found;
            return 1;
        }
    }
    return 0;
}

/* A length, which is negative for null.  A compact one is a varint of length + 1; others have `wide` bytes. */
static inline int read_length(Input *in, int compact, int wide, int32_t *length) {
    if (compact) {
        uint32_t value;
        if (!read_varint(in, &value)) return 0;
        *length = (int32_t)(value - 1);
        return 1;
    }
    if (left(in) < wide) return 0;
    *length = wide == 2 ? (int16_t)get16(in->p) : (int32_t)get32(in->p);
    in->p += wide;
    return 1;
}

/* Make room for so many bytes.  Returns 0 if there is no memory. */
static inline int room(Output *out, Py_ssize_t size) { return out->end - out->p >= size || grow(out, size); }

static inline void begin(Output *out, const State *state) {
    out->state = state;
    out->start = out->p = out->first;
    out->end = out->first + sizeof out->first;
}

static inline void discard(Output *out) {
    if (out->start != out->first) PyMem_Free(out->start);
}

static inline uint8_t *put_varint(uint8_t *p, uint64_t value) {
    for (; value > 127; value >>= 7) *p++ = (uint8_t)(value | 128);
    *p++ = (uint8_t)value;
    return p;
}

/* Write a length, which is -1 for null. */
static inline int write_length(Output *out, int compact, int wide, Py_ssize_t length) {
    if (length >= INT32_MAX || !room(out, MAX_VARINT_BYTES)) return 0;
    if (compact) {
        out->p = put_varint(out->p, (uint32_t)(length + 1));
    } else if (wide == 2) {
        put16(out->p, (uint16_t)length);
        out->p += 2;
    } else {
        put32(out->p, (uint32_t)length);
        out->p += 4;
    }
    return 1;
}

static inline int write_bytes(Output *out, const char *data, Py_ssize_t size) {
    if (!room(out, size)) return 0;
    memcpy(out->p, data, (size_t)size);
    out->p += size;
    return 1;
}

/* Some numbers are known only when what follows them was written.  `reserve` leaves one byte for such a number, and
 * returns the place behind it.  `fill` puts the number there, and moves what follows if it needs more bytes. */
static inline Py_ssize_t reserve(Output *out) {
    if (!room(out, 1)) return -1;
    *out->p++ = 0;
    return out->p - out->start;
}
static inline int fill(Output *out, Py_ssize_t behind, uint64_t value) {
    uint8_t number[10], *place = out->start + behind;
    Py_ssize_t size = put_varint(number, value) - number;
    if (size > 1) {
        if (!room(out, size - 1)) return 0;
        place = out->start + behind;
        memmove(place + size - 1, place, (size_t)(out->p - place));
        out->p += size - 1;
    }
    memcpy(place - 1, number, (size_t)size);
    return 1;
}

#endif
