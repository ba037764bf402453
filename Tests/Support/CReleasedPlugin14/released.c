/* A strategy of version 1.4 of the interface, compiled with the header of Martlet 0.5.0. It prefers the node with most pods,
 * avoids those with the label "slow" or a pod of the same team, and must decide with every later version of the host. */
#include "martlet_scheduler.h"

_Static_assert(sizeof(struct martlet_scheduler_plugin) == 160, "the header of 1.4 has not changed");
_Static_assert(sizeof(struct martlet_nodes) == 112, "the header of 1.4 has not changed");
_Static_assert(sizeof(struct martlet_pod) == 184, "the header of 1.4 has not changed");

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)config, (void)config_count, (void)instance, (void)error, (void)error_capacity;
    return MARTLET_OK;
}

static void label_keys(void *instance, struct martlet_label_keys *keys) {
    (void)instance;
    keys->of_nodes[0] = "slow";
    keys->of_pods[0] = "team";
}

/* Adds bits that 1.4 does not define, which a later host must ignore. */
static uint64_t reads(void *instance, uint64_t capabilities) {
    (void)instance;
    return capabilities | ~511ULL;
}

static int32_t filter(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                      uint8_t *feasible) {
    (void)instance;
    const int32_t *team = pod->labels[0]->pods_on_node;
    for (uint32_t node = 0; node < nodes->node_count; node++) {
        if (nodes->labels[0]->value_of_node[node] >= 0 || (team && team[node] > 0))
            feasible[node] = 0;
    }
    return MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance;
    if (!nodes->used || !pod->expected_usage)
        return MARTLET_FAILED;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = 1000 * (int32_t)nodes->requested[MARTLET_RESOURCE_PODS * nodes->node_stride + node];
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .capabilities = MARTLET_READS_USAGE,
    .id = "released-1-4",
    .version = "1.0.0",
    .create = create,
    .score = score,
    .filter = filter,
    .label_keys = label_keys,
    .reads = reads,
};
