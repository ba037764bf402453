// glibc creates up to eight arenas for each core. Each keeps its own free pages, although only one thread per core
// runs at a time. The limit must be set before the first threads start.
#define _GNU_SOURCE
#include <malloc.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// Returns the first or second number in a file, or 0.
static long number_in(const char *path, int is_second) {
    char text[64] = "", *rest = text;
    FILE *file = fopen(path, "re");
    if (file == NULL) return 0;
    if (fgets(text, sizeof text, file) == NULL) text[0] = 0;
    fclose(file);
    if (is_second) strtod(text, &rest);
    return (long)strtod(rest, NULL);
}

// The cores that a container's CPU quota amounts to, in either version of control groups.
static int within_quota(int cores) {
    long quota = number_in("/sys/fs/cgroup/cpu.max", 0), period = number_in("/sys/fs/cgroup/cpu.max", 1);
    if (period == 0) {
        quota = number_in("/sys/fs/cgroup/cpu/cpu.cfs_quota_us", 0);
        period = number_in("/sys/fs/cgroup/cpu/cpu.cfs_period_us", 0);
    }
    return quota > 0 && quota < period * cores ? (int)((quota + period - 1) / period) : cores;
}

__attribute__((constructor)) static void use_one_arena_per_core(void) {
    const char *tunables = getenv("GLIBC_TUNABLES");
    if (getenv("MALLOC_ARENA_MAX") != NULL || (tunables != NULL && strstr(tunables, "malloc.arena_max") != NULL)) return;
    cpu_set_t cores;
    // This fails with more than 1,024 cores, where glibc's default stays.
    if (sched_getaffinity(0, sizeof cores, &cores) == 0) mallopt(M_ARENA_MAX, within_quota(CPU_COUNT(&cores)));
}
