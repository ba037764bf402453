// Debian has no static library of ISA-L, and a release may need no library but glibc. So it is loaded on first use.
#include "fast_gzip.h"

#include <dlfcn.h>
#include <isa-l/igzip_lib.h>
#include <pthread.h>
#include <stdlib.h>

struct martlet_fast_gzip {
    struct isal_zstream stream;
    _Alignas(16) uint8_t level_buffer[ISAL_DEF_LVL1_MEDIUM];
};

static __typeof__(isal_deflate_init) *begin_stream;
static __typeof__(isal_deflate) *deflate_stream;

static void load_library(void) {
    void *library = dlopen("libisal.so.2", RTLD_NOW | RTLD_LOCAL);
    if (!library) return;
    begin_stream = (__typeof__(begin_stream))dlsym(library, "isal_deflate_init");
    deflate_stream = (__typeof__(deflate_stream))dlsym(library, "isal_deflate");
}

martlet_fast_gzip *martlet_fast_gzip_create(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_library);
    if (!begin_stream || !deflate_stream) return NULL;
    martlet_fast_gzip *gzip = calloc(1, sizeof *gzip);
    if (!gzip) return NULL;
    begin_stream(&gzip->stream);
    gzip->stream.gzip_flag = IGZIP_GZIP;
    gzip->stream.level = 1;
    gzip->stream.level_buf = gzip->level_buffer;
    gzip->stream.level_buf_size = sizeof gzip->level_buffer;
    return gzip;
}

void martlet_fast_gzip_destroy(martlet_fast_gzip *gzip) { free(gzip); }

void martlet_fast_gzip_write(martlet_fast_gzip *gzip, const uint8_t *input, uint32_t count, bool is_last) {
    // The library only reads through this pointer.
    gzip->stream.next_in = (uint8_t *)input;
    gzip->stream.avail_in = count;
    gzip->stream.end_of_stream = is_last;
}

uint32_t martlet_fast_gzip_read(martlet_fast_gzip *gzip, uint8_t *output, uint32_t capacity) {
    struct isal_zstream *stream = &gzip->stream;
    stream->next_out = output;
    stream->avail_out = capacity;
    while (stream->avail_out > 0 && stream->internal_state.state != ZSTATE_END) {
        // It fails only for invalid settings.
        if (deflate_stream(stream) != COMP_OK) abort();
        if (stream->avail_in == 0 && !stream->end_of_stream) break;
    }
    return capacity - stream->avail_out;
}
