/* A strategy of version 1.1 of the interface, compiled with that version's header. It lets the host score free resources
 * only, and must load and decide with every later version of the host. */
#include "martlet_scheduler.h"

_Static_assert(sizeof(struct martlet_scheduler_plugin) == 136, "the header of 1.1 has not changed");
_Static_assert(sizeof(struct martlet_weights) == 28, "the header of 1.1 has not changed");

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)config, (void)config_count, (void)instance, (void)error, (void)error_capacity;
    return MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance, (void)nodes, (void)pod, (void)scores;
    return MARTLET_FAILED;
}

static int32_t weights(void *instance, struct martlet_weights *weights) {
    (void)instance;
    if (weights->size < sizeof(*weights))
        return MARTLET_FAILED;
    *weights = (struct martlet_weights){.size = sizeof(*weights), .least_allocated = 1};
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .id = "released-1-1",
    .version = "1.0.0",
    .create = create,
    .score = score,
    .weights = weights,
};
