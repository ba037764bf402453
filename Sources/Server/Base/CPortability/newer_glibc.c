// The functions that the static libraries of a release would take from a glibc newer than 2.34.
// They are hidden, so shared libraries keep using glibc's. packaging/glibc.py finds any that are missing here.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/random.h>

#define HIDDEN __attribute__((visibility("hidden")))

// For std::random_device in libstdc++. Like glibc's, it reads the kernel's generator and cannot return an error.
HIDDEN uint32_t arc4random(void) {
    uint32_t value;
    for (;;) {
        ssize_t count = getrandom(&value, sizeof value, 0);
        if (count == sizeof value) return value;
        if (count < 0 && errno != EINTR) abort();
    }
}

// For Swift's Glibc module. The squares of floats are exact as doubles, and cannot overflow.
HIDDEN float hypotf(float x, float y) {
    if (isinf(x) || isinf(y)) return INFINITY;
    float length = (float)sqrt((double)x * x + (double)y * y);
    if (isinf(length)) errno = ERANGE;
    return length;
}

#if __GLIBC_PREREQ(2, 35)
_Static_assert(!DLFO_STRUCT_HAS_EH_DBASE && !DLFO_STRUCT_HAS_EH_COUNT, "this architecture needs more fields");

struct search {
    uintptr_t address;
    struct dl_find_object *result;
};

static int describe_if_it_has_address(struct dl_phdr_info *object, size_t size, void *argument) {
    (void)size;
    const struct search *search = argument;
    uintptr_t start = UINTPTR_MAX, end = 0, frames = 0;
    bool has_address = false;
    for (int index = 0; index < object->dlpi_phnum; index++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[index];
        uintptr_t from = object->dlpi_addr + segment->p_vaddr, to = from + segment->p_memsz;
        if (segment->p_type == DLFO_EH_SEGMENT_TYPE) frames = from;
        if (segment->p_type != PT_LOAD) continue;
        if (from < start) start = from;
        if (to > end) end = to;
        if (from <= search->address && search->address < to) has_address = true;
    }
    if (!has_address) return 0;
    *search->result = (struct dl_find_object){
        .dlfo_map_start = (void *)start, .dlfo_map_end = (void *)end, .dlfo_eh_frame = (void *)frames};
    return 1;
}

// For libgcc's unwinder, which searched the program headers like this before glibc had the function.
HIDDEN int _dl_find_object(void *address, struct dl_find_object *result) {
    struct search search = {(uintptr_t)address, result};
    if (dl_iterate_phdr(describe_if_it_has_address, &search) != 1) return -1;
    Dl_info symbol;
    return dladdr1(address, &symbol, (void **)&result->dlfo_link_map, RTLD_DL_LINKMAP) != 0 ? 0 : -1;
}
#endif
