// glibc creates up to eight arenas for each core. Each keeps its own free pages, although only one thread per core
// runs at a time. The limit must be set before the first threads start.
#define _GNU_SOURCE
#include <malloc.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>

__attribute__((constructor)) static void use_one_arena_per_core(void) {
    const char *tunables = getenv("GLIBC_TUNABLES");
    if (getenv("MALLOC_ARENA_MAX") != NULL || (tunables != NULL && strstr(tunables, "malloc.arena_max") != NULL)) return;
    cpu_set_t cores;
    // This fails with more than 1,024 cores, where glibc's default stays.
    if (sched_getaffinity(0, sizeof cores, &cores) == 0) mallopt(M_ARENA_MAX, CPU_COUNT(&cores));
}
