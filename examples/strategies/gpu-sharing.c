/* A scheduling strategy for pods that share GPUs through ResourceClaims. It places each pod where the least GPU capacity
 * becomes unusable for later pods, which it expects to resemble the running ones.
 *
 * The method is from Weng et al., "Beware of Fragmentation: Scheduling GPU-Sharing Workloads with Fragmentation Gradient
 * Descent" (USENIX ATC 2023). This example considers the devices of one driver. `make test` builds and tries it. */
#include "martlet_scheduler.h"

#include <string.h>

enum { CPU = MARTLET_RESOURCE_CPU, DRIVER = 0 };

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)instance;
    if (config_count == 2 && memcmp(config, "{}", 2) == 0)
        return MARTLET_OK;
    strncpy(error, "it has no settings", error_capacity);
    return MARTLET_FAILED;
}

/* How much of a node's free GPUs a random pod could not use, in whole GPUs, if the node had `cpu` left and `share` were
 * taken from `count` devices, beginning with the device `taken`. */
static double unusable(const struct martlet_nodes *nodes, uint32_t node, double cpu, uint32_t taken, int32_t count,
                       int32_t share) {
    const struct martlet_devices *devices = nodes->devices;
    const struct martlet_mix *mix = nodes->mix;
    uint32_t row = nodes->resource_count + DRIVER;
    double sum = 0, pods = 0;
    for (uint32_t shape = 0; shape < mix->shape_count; shape++) {
        const double *requests = mix->requests + shape * mix->row_count;
        int32_t wanted = mix->device_counts[shape * mix->row_count + row], fitting = 0, left = count;
        double each = wanted ? requests[row] / wanted * MARTLET_DEVICE_WHOLE - 0.5 : 0, all = 0, usable = 0;
        for (uint32_t device = devices->first_of_node[node]; device < devices->first_of_node[node + 1]; device++) {
            int32_t free = devices->driver[device] == DRIVER ? devices->free[device] : 0;
            if (left > 0 && device >= taken && free >= share)
                free -= share, left--;
            all += free;
            if (free >= each)
                usable += free, fitting++;
        }
        int fits = wanted > 0 && fitting >= wanted && requests[CPU] <= cpu;
        sum += mix->pods[shape] * (fits ? all - usable : all);
        pods += mix->pods[shape];
    }
    return pods > 0 ? sum / pods / MARTLET_DEVICE_WHOLE : 0;
}

/* Scores the growth of what is unusable if the pod gets its devices from `device` on. */
static int32_t score_of(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node, uint32_t device) {
    uint32_t index = DRIVER * nodes->node_stride + node;
    int32_t count = pod->device_counts ? pod->device_counts[index] : 0, share = count ? pod->device_shares[index] : 0;
    if (count && (nodes->devices->driver[device] != DRIVER || nodes->devices->free[device] < share))
        return 0;
    double cpu = (double)nodes->allocatable[node] - (double)nodes->requested[node], free = 0;
    double growth = unusable(nodes, node, cpu - (double)pod->requests[CPU], device, count, share)
                    - unusable(nodes, node, cpu, 0, 0, 0);
    for (uint32_t own = nodes->devices->first_of_node[node]; own < nodes->devices->first_of_node[node + 1]; own++)
        free += (double)nodes->devices->free[own] / MARTLET_DEVICE_WHOLE;
    /* Among similar nodes, the one with the fewest free GPUs is best. */
    double score = MARTLET_SCORE_MAX / 2 - 50000 * (growth + 0.005 * free);
    return score < 1 ? 1 : score > MARTLET_SCORE_MAX ? MARTLET_SCORE_MAX : (int32_t)score;
}

/* Called for the chosen node. The pod gets the devices with the highest scores. */
static int32_t score_devices(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                             uint32_t node, int32_t *scores) {
    (void)instance;
    uint32_t first = nodes->devices->first_of_node[node];
    for (uint32_t device = first; device < nodes->devices->first_of_node[node + 1]; device++)
        scores[device - first] = score_of(nodes, pod, node, device);
    return MARTLET_OK;
}

/* A node is as good as its best device. Only a pod that needs exactly one device has a choice. */
static int32_t score_node(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node) {
    if (!nodes->devices || !pod->feasible[node])
        return 0;
    int32_t count = pod->device_counts ? pod->device_counts[DRIVER * nodes->node_stride + node] : 0, best = 0;
    uint32_t device = nodes->devices->first_of_node[node];
    do {
        int32_t score = score_of(nodes, pod, node, device);
        best = score > best ? score : best;
    } while ((count == 1 || best == 0) && ++device < nodes->devices->first_of_node[node + 1]);
    return best;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod, int32_t *scores) {
    (void)instance;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = score_node(nodes, pod, node);
    return MARTLET_OK;
}

/* Called instead of score if only some nodes have changed since the last pod of this class. */
static int32_t rescore(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                       const uint32_t *dirty, uint32_t dirty_count, int32_t *scores) {
    (void)instance;
    for (uint32_t index = 0; index < dirty_count; index++)
        scores[dirty[index]] = score_node(nodes, pod, dirty[index]);
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin), .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR, .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .capabilities = MARTLET_READS_DEVICES | MARTLET_READS_MIX, .id = "example", .version = "0.1.0",
    .create = create, .score = score, .rescore = rescore, .score_devices = score_devices,
};
