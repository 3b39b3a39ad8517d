/* CRC-32C by the processor's own instruction.  For a small batch, the mere call of the library takes longer. */
#ifndef KAFKAPROTO_CRC32C_H
#define KAFKAPROTO_CRC32C_H

#include <stdint.h>
#include <string.h>

#ifdef __x86_64__
#define HAS_CRC_CODE
#include <cpuid.h>

/* This is slow in a virtual machine, so keep its result. */
static inline int has_crc_instruction(void) {
    unsigned eax, ebx, ecx, edx;
    return __get_cpuid(1, &eax, &ebx, &ecx, &edx) && ecx & bit_SSE4_2;
}

/* Unlike the intrinsics, assembly needs no compiler flag that would exclude older processors. */
static inline uint32_t compute_crc(const char *p, size_t size) {
    uint64_t crc = UINT32_MAX, word;
    for (; size >= sizeof word; p += sizeof word, size -= sizeof word) {
        memcpy(&word, p, sizeof word);
        __asm__ volatile("crc32q %1, %0" : "+r"(crc) : "r"(word));
    }
    for (; size; p++, size--) __asm__ volatile("crc32b %1, %0" : "+r"(crc) : "r"(*p));
    return ~(uint32_t)crc;
}
#endif

#endif
