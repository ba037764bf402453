#include "martlet_checksum.h"

#include <string.h>

// Reflected form of the Castagnoli polynomial (RFC 3720, appendix B.4).
#define POLYNOMIAL 0x82F63B78u

static uint32_t table[256];

__attribute__((constructor)) static void fill_table(void) {
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint32_t crc = byte;
        for (int bit = 0; bit < 8; bit++) crc = (crc >> 1) ^ ((crc & 1) ? POLYNOMIAL : 0);
        table[byte] = crc;
    }
}

uint32_t martlet_crc32c_by_table(uint32_t crc, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    crc = ~crc;
    while (count-- > 0) crc = (crc >> 8) ^ table[(crc ^ *next++) & 0xFF];
    return ~crc;
}

#if defined(__x86_64__)
#include <immintrin.h>

// The instruction takes three cycles, but one can start in each cycle. So three lanes are summed side by side.
#define LANE_BYTES 1024

// What each bit of a sum becomes after a lane of zeros.
static uint32_t bit_after_lane[32];

__attribute__((constructor)) static void fill_bits_after_lane(void) {
    uint32_t crc = 1u << 31;
    for (int step = 0; step < 8 * LANE_BYTES + 32; step++) {
        if (step >= 8 * LANE_BYTES) bit_after_lane[31 - (step - 8 * LANE_BYTES)] = crc;
        crc = (crc >> 1) ^ ((crc & 1) ? POLYNOMIAL : 0);
    }
}

static uint32_t after_lane(uint32_t crc) {
    uint32_t result = 0;
    for (int bit = 0; bit < 32; bit++) result ^= bit_after_lane[bit] & -(crc >> bit & 1);
    return result;
}

static uint64_t word_at(const uint8_t *bytes) {
    uint64_t word;
    memcpy(&word, bytes, 8);
    return word;
}

__attribute__((target("sse4.2")))
static uint32_t by_instruction(uint32_t crc, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    uint64_t wide = (uint32_t)~crc;
    for (; count >= 3 * LANE_BYTES; count -= 3 * LANE_BYTES, next += 3 * LANE_BYTES) {
        uint64_t second = 0, third = 0;
        for (size_t offset = 0; offset < LANE_BYTES; offset += 8) {
            // The processor does not foresee reads that jump between lanes.
            if (count >= 6 * LANE_BYTES) __builtin_prefetch(next + 3 * LANE_BYTES + 3 * offset);
            wide = _mm_crc32_u64(wide, word_at(next + offset));
            second = _mm_crc32_u64(second, word_at(next + LANE_BYTES + offset));
            third = _mm_crc32_u64(third, word_at(next + 2 * LANE_BYTES + offset));
        }
        wide = after_lane(after_lane((uint32_t)wide) ^ (uint32_t)second) ^ third;
    }
    for (; count >= 8; count -= 8, next += 8) wide = _mm_crc32_u64(wide, word_at(next));
    uint32_t narrow = (uint32_t)wide;
    for (; count > 0; count--) narrow = _mm_crc32_u8(narrow, *next++);
    return ~narrow;
}

uint32_t martlet_crc32c(uint32_t crc, const void *bytes, size_t count) {
    return __builtin_cpu_supports("sse4.2") ? by_instruction(crc, bytes, count)
                                            : martlet_crc32c_by_table(crc, bytes, count);
}
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <sys/auxv.h>

// The instructions are optional in ARMv8.0, which the compiler targets.
static int has_instruction;

__attribute__((constructor)) static void find_instruction(void) {
    has_instruction = (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
}

__attribute__((target("+crc")))
static uint32_t by_instruction(uint32_t crc, const void *bytes, size_t count) {
    const uint8_t *next = bytes;
    crc = ~crc;
    for (; count >= 8; count -= 8, next += 8) {
        uint64_t word;
        memcpy(&word, next, 8);
        crc = __crc32cd(crc, word);
    }
    for (; count > 0; count--) crc = __crc32cb(crc, *next++);
    return ~crc;
}

uint32_t martlet_crc32c(uint32_t crc, const void *bytes, size_t count) {
    return has_instruction ? by_instruction(crc, bytes, count) : martlet_crc32c_by_table(crc, bytes, count);
}
#else
uint32_t martlet_crc32c(uint32_t crc, const void *bytes, size_t count) {
    return martlet_crc32c_by_table(crc, bytes, count);
}
#endif
