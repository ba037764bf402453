/* A strategy that uses each part of version 1.3. Its score is the sum of the parts that it explains. It schedules the pods
 * with most cpu first, and prefers the last device. With "twice" in its configuration, its order is invalid. */
#define _GNU_SOURCE
#include "martlet_scheduler.h"

#include <math.h>
#include <string.h>

enum { PARTS = 7 };
static const char *const names[PARTS] = {"Rank", "Team", "TeamName", "Host", "Free", "Share", "Mix"};
static int twice;

static int32_t create(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity) {
    (void)error, (void)error_capacity;
    *instance = memmem(config, config_count, "twice", 5) ? &twice : NULL;
    return MARTLET_OK;
}

static void label_keys(void *instance, struct martlet_label_keys *keys) {
    (void)instance;
    keys->of_nodes[0] = "rank";
    keys->of_pods[0] = "team";
}

static void measure(const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node,
                    int64_t parts[PARTS]) {
    memset(parts, 0, PARTS * sizeof *parts);
    const struct martlet_node_label *rank = nodes->labels[0];
    int32_t value = rank->value_of_node[node];
    if (value >= 0)
        parts[0] = isnan(rank->numbers[value]) ? (int64_t)strlen(rank->values[value]) : (int64_t)rank->numbers[value];
    if (pod->labels[0]->value) {
        parts[1] = pod->labels[0]->pods_on_node[node];
        parts[2] = (int64_t)strlen(pod->labels[0]->value);
    }
    parts[3] = pod->host_scores[node];
    const struct martlet_devices *devices = nodes->devices;
    for (uint32_t device = devices ? devices->first_of_node[node] : 0; devices && device < devices->first_of_node[node + 1];
         device++)
        parts[4] += 100 * devices->free[device] / MARTLET_DEVICE_WHOLE;
    if (pod->device_counts)
        parts[5] = pod->device_counts[node] * (100 * pod->device_shares[node] / MARTLET_DEVICE_WHOLE);
    for (uint32_t shape = 0; shape < nodes->mix->shape_count; shape++)
        parts[6] += nodes->mix->pods[shape] * (int64_t)nodes->mix->requests[shape * nodes->mix->row_count] / 1000;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    (void)instance;
    if (nodes->label_count != 1 || pod->label_count != 1)
        return MARTLET_FAILED;
    for (uint32_t node = 0; node < nodes->node_count; node++) {
        int64_t parts[PARTS];
        scores[node] = 0;
        if (!pod->feasible[node])
            continue;
        measure(nodes, pod, node, parts);
        for (int part = 0; part < PARTS; part++)
            scores[node] += (int32_t)parts[part];
    }
    return MARTLET_OK;
}

static int32_t explain(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                       uint32_t node, struct martlet_score_part *parts, uint32_t capacity, uint32_t *count) {
    (void)instance;
    int64_t values[PARTS];
    measure(nodes, pod, node, values);
    *count = 0;
    for (int part = 0; part < PARTS && *count < capacity; part++) {
        if (values[part] != 0)
            parts[(*count)++] = (struct martlet_score_part){sizeof *parts, 1, names[part], values[part], values[part]};
    }
    return MARTLET_OK;
}

static int32_t order(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *const *pods,
                     uint32_t count, uint32_t *indices) {
    (void)nodes;
    for (uint32_t pod = 0; pod < count; pod++) {
        uint32_t place = pod;
        for (; place > 0 && pods[indices[place - 1]]->requests[0] < pods[pod]->requests[0]; place--)
            indices[place] = indices[place - 1];
        indices[place] = instance ? 0 : pod;
    }
    return MARTLET_OK;
}

static int32_t score_devices(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                             uint32_t node, int32_t *scores) {
    (void)instance, (void)pod;
    const uint32_t *first = nodes->devices->first_of_node;
    for (uint32_t device = 0; device < first[node + 1] - first[node]; device++)
        scores[device] = (int32_t)device;
    return MARTLET_OK;
}

extern const struct martlet_scheduler_plugin martlet_scheduler_plugin;
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .capabilities = MARTLET_READS_HOST_SCORES | MARTLET_READS_DEVICES | MARTLET_READS_MIX,
    .id = "curious",
    .version = "0.1",
    .create = create,
    .score = score,
    .order = order,
    .explain = explain,
    .label_keys = label_keys,
    .score_devices = score_devices,
};
