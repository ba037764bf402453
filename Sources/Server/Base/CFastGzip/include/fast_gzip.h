#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// A gzip stream that ISA-L compresses.
typedef struct martlet_fast_gzip martlet_fast_gzip;

/// Returns NULL if the system lacks ISA-L's shared library, or memory.
martlet_fast_gzip *martlet_fast_gzip_create(void);

void martlet_fast_gzip_destroy(martlet_fast_gzip *gzip);

/// Sets the next input, which must stay valid until `martlet_fast_gzip_read` returns less than its capacity.
void martlet_fast_gzip_write(martlet_fast_gzip *gzip, const uint8_t *input, uint32_t count, bool is_last);

/// Returns the number of bytes written to `output`, which is less than `capacity` once the input is used up.
uint32_t martlet_fast_gzip_read(martlet_fast_gzip *gzip, uint8_t *output, uint32_t capacity);
