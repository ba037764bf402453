/* A strategy that does wrong what its configuration names: "create", "self-test", "score",
 * "range", "filter", "narrow", "crash", "hang", "stall" (it hangs in its own test), "crash-here" (with less
 * than 10 nodes, and so only in the real cluster), "crash-later" and "hang-later" (for a pod that
 * requests 123m of cpu). With any other
 * configuration it gives every node the score 1, counts its answers, and logs each new instance. */
#define _GNU_SOURCE
#include "martlet_scheduler.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { WELL, CREATE, SELF_TEST, SCORE, RANGE, FILTER, NARROW, CRASH, HANG, STALL, CRASH_HERE,
       CRASH_LATER, HANG_LATER };
static const char *const names[] = {
    "{}",    "create", "self-test", "score", "range",      "filter",
    "narrow", "crash", "hang",      "stall", "crash-here", "crash-later",
    "hang-later"};
static int modes[] = {WELL,   CREATE, SELF_TEST, SCORE, RANGE,      FILTER,
                      NARROW, CRASH,  HANG,      STALL, CRASH_HERE, CRASH_LATER,
                      HANG_LATER};

static const struct martlet_host *host;

static void connect_to(const struct martlet_host *offered) { host = offered; }

static int mode_of(void *instance) { return *(const int *)instance; }

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    *instance = &modes[WELL];
    for (int mode = CREATE; mode <= HANG_LATER; mode++) {
        if (memmem(config, config_count, names[mode], strlen(names[mode])))
            *instance = &modes[mode];
    }
    if (mode_of(*instance) != CREATE) {
        host->log(host->context, MARTLET_LOG_INFO, "a new instance", 14);
        return MARTLET_OK;
    }
    strncpy(error, "it was told to", error_capacity);
    return MARTLET_FAILED;
}

static int32_t self_test(void *instance, char *error, uint64_t error_capacity) {
    (void)error, (void)error_capacity;
    while (mode_of(instance) == STALL)
        pause();
    return mode_of(instance) == SELF_TEST ? MARTLET_FAILED : MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes,
                     const struct martlet_pod *pod, int32_t *scores) {
    host->counter_add(host->context, "answers", 1);
    host->counter_add(host->context, "No name", 1);
    if (mode_of(instance) == SCORE)
        return MARTLET_FAILED;
    int is_here = nodes->node_count < 10;
    int is_later = pod->requests[MARTLET_RESOURCE_CPU] == 123;
    if (mode_of(instance) == CRASH || (mode_of(instance) == CRASH_HERE && is_here) ||
        (mode_of(instance) == CRASH_LATER && is_later))
        abort();
    while (mode_of(instance) == HANG || (mode_of(instance) == HANG_LATER && is_later))
        pause();
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = mode_of(instance) == RANGE ? (node % 2 ? INT32_MIN : INT32_MAX) : 1;
    return MARTLET_OK;
}

#ifdef HAS_FILTER
static int32_t filter(void *instance, const struct martlet_nodes *nodes,
                      const struct martlet_pod *pod, uint8_t *feasible) {
    (void)pod;
    if (mode_of(instance) != FILTER && mode_of(instance) != NARROW)
        return MARTLET_OK;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        feasible[node] = mode_of(instance) == NARROW ? node == 0 && feasible[node] : 7;
    return mode_of(instance) == NARROW ? MARTLET_OK : MARTLET_FAILED;
}
#endif

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
#ifdef HAS_FILTER
    .id = "filtering",
    .filter = filter,
#else
    .id = "misbehaving",
#endif
    .version = "0.1",
    .create = create,
    .self_test = self_test,
    .score = score,
    .connect = connect_to,
};
