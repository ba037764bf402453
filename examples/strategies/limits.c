/* A scheduling strategy: the less of a node's memory is promised in limits, the better. It also has two rules:
 *   - A node runs at most three pods with the same value of the label example.com/class, in whichever namespaces.
 *     The node's annotation example.com/class-max sets another number.
 *   - A pod with the annotation example.com/overcommit=never needs a node that has the memory for all limits.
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

static void label_keys(void *instance, struct martlet_label_keys *keys) {
    (void)instance;
    keys->of_pods_in_cluster[0] = "example.com/class";
    keys->annotations_of_nodes[0] = "example.com/class-max";
    keys->annotations_of_pods[0] = "example.com/overcommit";
}

/* The memory limits of a node with this pod, as a multiple of its memory. */
static double overcommitment(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node) {
    uint32_t index = MARTLET_RESOURCE_MEMORY * nodes->node_stride + node;
    double offered = nodes->allocatable[index] > 0 ? (double)nodes->allocatable[index] : 1;
    return (double)(nodes->limits[index] + pod->limits[MARTLET_RESOURCE_MEMORY]) / offered;
}

static int32_t filter(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                      uint8_t *feasible) {
    (void)instance;
    const int32_t *same_class = pod->cluster_labels[0]->pods_on_node;
    const struct martlet_node_label *class_max = nodes->annotations[0];
    int is_strict = pod->annotations[0] && strcmp(pod->annotations[0], "never") == 0;
    for (uint32_t node = 0; node < nodes->node_count; node++) {
        int32_t value = class_max->value_of_node[node];
        /* The comparison is false for a value that is not a number. */
        double most = value >= 0 && class_max->numbers[value] >= 0 ? class_max->numbers[value] : 3;
        if ((same_class && same_class[node] >= most) || (is_strict && overcommitment(nodes, pod, node) > 1))
            feasible[node] = 0;
    }
    return MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = (int32_t)(MARTLET_SCORE_MAX / (1 + overcommitment(nodes, pod, node)));
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    /* Without this, `limits` is NULL. */
    .capabilities = MARTLET_READS_LIMITS,
    .id = "example",
    .version = "0.1.0",
    .create = create,
    .label_keys = label_keys,
    .filter = filter,
    .score = score,
};
