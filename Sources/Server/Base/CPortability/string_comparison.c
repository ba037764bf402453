// Swift compares and hashes strings in Unicode's normal form C. Kubernetes compares their bytes, and normalizing a run
// of combining marks takes quadratic time. A release is linked so that Swift's library calls this function in place of
// its own table. A debug build uses the shared library, and still normalizes.
#include <stdint.h>

// Zero describes a scalar that is never reordered, composed or decomposed.
__attribute__((visibility("hidden"))) uint16_t __wrap__swift_stdlib_getNormData(uint32_t scalar) {
    (void)scalar;
    return 0;
}
