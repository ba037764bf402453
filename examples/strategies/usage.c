/* A scheduling strategy: the more of a node's CPU would really be idle, the better. Requests still decide what fits.
 *
 * martlet_scheduler.h explains the interface. `make` builds it, `make test` tries it. */
#include "martlet_scheduler.h"

#include <string.h>

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)instance;
    if (config_count == 2 && memcmp(config, "{}", 2) == 0)
        return MARTLET_OK;
    strncpy(error, "it has no settings", error_capacity);
    return MARTLET_FAILED;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance;
    for (uint32_t node = 0; node < nodes->node_count; node++) {
        /* Row 0 is CPU. `used` includes the pods that were placed since the last measurement. */
        double used = (double)(nodes->used[node] + pod->expected_usage[MARTLET_RESOURCE_CPU]);
        double offered = (double)nodes->allocatable[node];
        scores[node] = used < offered ? (int32_t)(MARTLET_SCORE_MAX * (1 - used / offered)) : 0;
    }
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    /* Without this, the server does not read the metrics API, and `used` is NULL. */
    .capabilities = MARTLET_READS_USAGE,
    .id = "example",
    .version = "0.1.0",
    .create = create,
    .score = score,
};
