/* A scheduling strategy: the more CPU a pod would leave free on a node, the better.
 *
 * martlet_scheduler.h explains the interface. `make` builds it, `make test` tries it. */
#include "martlet_scheduler.h"

#include <stddef.h>
#include <string.h>

/* Called once for each configuration. This strategy has no settings and needs no memory. */
static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)instance;
    if (config_count == 2 && memcmp(config, "{}", 2) == 0)
        return MARTLET_OK;
    strncpy(error, "it has no settings", error_capacity);
    return MARTLET_FAILED;
}

static int64_t cpu_left(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node) {
    /* Row 0 of the arrays is CPU, in thousandths of a core. */
    return nodes->allocatable[node] - nodes->requested[node] - pod->requests[MARTLET_RESOURCE_CPU];
}

/* Scores run from 0, the worst, to MARTLET_SCORE_MAX. */
static int32_t score_of(int64_t left) {
    return left < 0 ? 0 : left < MARTLET_SCORE_MAX ? (int32_t)left : MARTLET_SCORE_MAX;
}

/* Called for each pod. The host adds the pod's soft rules, and keeps replicas apart. */
static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = pod->feasible[node] ? score_of(cpu_left(nodes, pod, node)) : 0;
    return MARTLET_OK;
}

/* For people who ask why a node was chosen. The parts, weight times normalized, add up to the score. */
static int32_t explain(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                       uint32_t node, struct martlet_score_part *parts, uint32_t capacity, uint32_t *count) {
    (void)instance;
    *count = capacity > 0 ? 1 : 0;
    if (capacity > 0) {
        parts->weight = 1;
        parts->name = "FreeCPU";
        parts->raw = cpu_left(nodes, pod, node);
        parts->normalized = score_of(parts->raw);
    }
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .id = "example",
    .version = "0.1.0",
    .create = create,
    .score = score,
    .explain = explain,
};
