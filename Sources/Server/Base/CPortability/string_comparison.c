// Swift compares and hashes strings in Unicode's normal form C. The module ByteText makes decisions by bytes, but
// hashing still normalizes, which takes quadratic time for a run of combining marks. A release is linked so that
// Swift's library calls this function in place of its own table.
#include <stdint.h>

// Zero describes a scalar that is never reordered, composed or decomposed.
__attribute__((visibility("hidden"))) uint16_t __wrap__swift_stdlib_getNormData(uint32_t scalar) {
    (void)scalar;
    return 0;
}
