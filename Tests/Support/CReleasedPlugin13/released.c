/* A strategy of version 1.3 of the interface, compiled with that version's header. It prefers the node with most pods that
 * are not tied to it, and must load and decide with every later version of the host. */
#include "martlet_scheduler.h"

_Static_assert(sizeof(struct martlet_scheduler_plugin) == 152, "the header of 1.3 has not changed");
_Static_assert(sizeof(struct martlet_nodes) == 104, "the header of 1.3 has not changed");

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)config, (void)config_count, (void)instance, (void)error, (void)error_capacity;
    return MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance, (void)pod;
    const int64_t *pods = nodes->requested + MARTLET_RESOURCE_PODS * nodes->node_stride;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = 1000 * ((int32_t)pods[node] - (nodes->tied_pods ? nodes->tied_pods[node] : 0));
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    /* Bits that 1.3 does not define, which a later host must ignore. */
    .capabilities = ~255ULL,
    .id = "released-1-3",
    .version = "1.0.0",
    .create = create,
    .score = score,
};
