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

/* How much of a node's free GPUs a random pod could use, in whole GPUs, if the node had `cpu` left and `share` were
 * taken from `count` devices, beginning with the device `taken`. */
static double usable(const struct martlet_nodes *nodes, uint32_t node, double cpu, uint32_t taken, int32_t count,
                     int32_t share) {
    const struct martlet_devices *devices = nodes->devices;
    const struct martlet_mix *mix = nodes->mix;
    double sum = 0, pods = 0, all_cpu = 0, all_gpus = 0;
    for (uint32_t shape = 0; shape < mix->shape_count; shape++) {
        uint32_t first = shape * mix->row_count, gpus = first + nodes->resource_count + DRIVER;
        int32_t wanted = mix->device_counts[gpus], fitting = 0, left = count;
        pods += mix->pods[shape];
        all_cpu += wanted ? mix->pods[shape] * mix->requests[first + CPU] : 0;
        all_gpus += mix->pods[shape] * mix->requests[gpus];
        if (wanted == 0 || mix->requests[first + CPU] > cpu)
            continue;
        int64_t each = (int64_t)(mix->requests[gpus] * MARTLET_DEVICE_WHOLE + 0.5) / wanted, enough = 0;
        for (uint32_t device = devices->first_of_node[node]; device < devices->first_of_node[node + 1]; device++) {
            int32_t free = devices->driver[device] == DRIVER ? devices->free[device] : 0;
            if (left > 0 && device >= taken && free >= share)
                free -= share, left--;
            if (free >= each)
                enough += free, fitting++;
        }
        sum += fitting >= wanted ? (double)mix->pods[shape] * (double)enough : 0;
    }
    /* In addition to the paper's method: each GPU needs most of the CPU that pods request with one on average. */
    double for_one_pod = pods > 0 ? sum / pods / MARTLET_DEVICE_WHOLE : 0;
    double with_cpu = all_cpu > 0 ? cpu * all_gpus / (0.8 * all_cpu) : for_one_pod;
    return with_cpu < for_one_pod ? with_cpu : for_one_pod;
}

/* Returns the score of the node's best device. Writes the score of each device, unless `scores` is NULL. */
static int32_t score_node(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node, int32_t *scores) {
    const struct martlet_devices *devices = nodes->devices;
    if (!devices || !pod->feasible[node])
        return 0;
    uint32_t index = DRIVER * nodes->node_stride + node;
    uint32_t first = devices->first_of_node[node], end = devices->first_of_node[node + 1];
    int32_t count = pod->device_counts ? pod->device_counts[index] : 0, share = count ? pod->device_shares[index] : 0;
    double cpu = (double)nodes->allocatable[node] - (double)nodes->requested[node], free = 0;
    for (uint32_t device = first; device < end; device++)
        free += (double)devices->free[device] / MARTLET_DEVICE_WHOLE;
    /* The loss of usable GPUs decides. Among similar nodes, the one with the fewest free GPUs and cores is best. */
    double before = usable(nodes, node, cpu, 0, 0, 0) + 0.005 * free + 0.0002 * cpu / 1000;
    int32_t best = first == end ? MARTLET_SCORE_MAX / 2 : 0, last = 0, last_free = -1;
    for (uint32_t device = first; device < end; device++) {
        if (count && (devices->driver[device] != DRIVER || devices->free[device] < share))
            continue;
        /* Only a pod that needs one device has a choice, and equally free devices are equally good. */
        if (last == 0 || (count == 1 && devices->free[device] != last_free)) {
            double loss = before - usable(nodes, node, cpu - (double)pod->requests[CPU], device, count, share);
            last = loss < 9 ? (int32_t)(MARTLET_SCORE_MAX / 2 - 50000 * loss) : 1;
            last_free = devices->free[device];
        }
        if (scores)
            scores[device - first] = last;
        best = last > best ? last : best;
    }
    return best;
}

/* Called for the chosen node. The pod gets the devices with the highest scores. */
static int32_t score_devices(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                             uint32_t node, int32_t *scores) {
    (void)instance;
    memset(scores, 0, (nodes->devices->first_of_node[node + 1] - nodes->devices->first_of_node[node]) * sizeof *scores);
    score_node(nodes, pod, node, scores);
    return MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod, int32_t *scores) {
    (void)instance;
    for (uint32_t node = 0; node < nodes->node_count; node++)
        scores[node] = score_node(nodes, pod, node, NULL);
    return MARTLET_OK;
}

/* Called instead of score if only some nodes have changed since the last pod of this class. */
static int32_t rescore(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                       const uint32_t *dirty, uint32_t dirty_count, int32_t *scores) {
    (void)instance;
    for (uint32_t index = 0; index < dirty_count; index++)
        scores[dirty[index]] = score_node(nodes, pod, dirty[index], NULL);
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin), .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR, .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .capabilities = MARTLET_READS_DEVICES | MARTLET_READS_MIX, .id = "example", .version = "0.1.0",
    .create = create, .score = score, .rescore = rescore, .score_devices = score_devices,
};
