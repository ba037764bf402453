/*
 * martlet_scheduler.h: what a scheduling strategy and Martlet's scheduler say to each other.
 *
 * The scheduler decides which nodes a pod may run on; a strategy says which of them is best. A
 * strategy is a shared library that exports one constant, `martlet_scheduler_plugin`. It is asked
 * about one class of pods over all nodes at a time, in arrays, and never about one node.
 *
 * Promises of the host
 *   - It owns all memory. Whatever it hands over may be read, or written where this header says
 *     so, until the call returns, and not afterwards. Neither side frees what the other made.
 *   - Arrays over nodes start at an address divisible by 64 and have room for `node_stride`
 *     elements, which is a multiple of 64; elements past `node_count` are zero.
 *   - It calls from one thread at a time, and `create` before anything else.
 *
 * Promises of a strategy
 *   - The same nodes, pod and configuration give the same bytes: no clock, no randomness, no
 *     threads, no files, no memory of earlier questions that would change an answer.
 *   - It answers within the host's time budget and stays inside the arrays.
 *
 * The host checks answers, and ignores nodes that are not feasible. A call fails if it returns an
 * error or an invalid result, crashes or hangs. Without a score, its pod gets the scores of the
 * default strategy. Without the filter's answer, its pod waits. After a crash or a hang, the host
 * creates a new instance in a new process.
 *
 * Soft rules: pods have preferences, such as spreading over zones or avoiding a taint. The host adds
 * those that a strategy does not read to its scores, with kube-scheduler's weights, where the range
 * of the strategy's own scores has weight 1. It also avoids `crowded_node`, unless the strategy has
 * MARTLET_READS_PEERS or MARTLET_READS_SOFT_RULES.
 *
 * Growth: a library is accepted if its major version equals the host's and its minor version is at
 * least 4 and not newer. Structs grow by appending only, and begin with their size in bytes, as the
 * side that filled them in knows it: a field is there if it ends within `size`. A function that is
 * absent is NULL. What does not fit is offered through `get_extension`. Comments name the minor
 * version that a field came with, if it is above 4.
 */
#ifndef MARTLET_SCHEDULER_H
#define MARTLET_SCHEDULER_H

#include <stdint.h>

/* "MSCH" as it stands in memory on a little-endian machine. */
#define MARTLET_SCHEDULER_MAGIC 0x4843534DU
#define MARTLET_SCHEDULER_ABI_MAJOR 1
#define MARTLET_SCHEDULER_ABI_MINOR 5

/* Scores run from 0, the worst, to this. */
#define MARTLET_SCORE_MAX 1000000

/* What a function returns: done; ask `score` instead (of rescore only); or any negative number:
 * not done, and nothing it wrote counts. */
#define MARTLET_OK 0
#define MARTLET_ASK_AGAIN 1
#define MARTLET_FAILED (-1)

/* Capabilities: which of the costlier facts about a pod a strategy reads. The host leaves the
 * others out (NULL, 0). */
#define MARTLET_READS_SPREAD 1ULL             /* spreads */
#define MARTLET_READS_PREFERRED_AFFINITY 2ULL /* preferred_affinity */
#define MARTLET_READS_TAINTS 4ULL             /* avoided_taints */
#define MARTLET_READS_PEERS 8ULL              /* owner_pods, group_pods */
#define MARTLET_READS_SOFT_RULES 16ULL  /* spread_scores to device_scores; the host adds nothing */
#define MARTLET_READS_HOST_SCORES 32ULL /* host_scores */
#define MARTLET_READS_DEVICES 64ULL     /* devices, device_counts, device_shares */
#define MARTLET_READS_MIX 128ULL        /* mix */
#define MARTLET_READS_USAGE 256ULL /* used, expected_usage */
/* Since 1.5: */
#define MARTLET_READS_LIMITS 512ULL /* limits */

/* A whole device. Parts of a device are counted in millionths. */
#define MARTLET_DEVICE_WHOLE 1000000

/* Largest number of keys in each array of martlet_label_keys. */
#define MARTLET_LABELS_MAX 8

/* Rows of `allocatable`, `requested` and `requests`. Extended resources follow in rows of their
 * own, named by `resource_names`. */
#define MARTLET_RESOURCE_CPU 0               /* thousandths of a core */
#define MARTLET_RESOURCE_MEMORY 1            /* bytes */
#define MARTLET_RESOURCE_EPHEMERAL_STORAGE 2 /* bytes */
#define MARTLET_RESOURCE_PODS 3              /* pods */

/* The devices that ResourceSlices publish for single nodes. Devices that several nodes reach are not
 * listed. */
struct martlet_devices {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Number of drivers, at most 16. The devices of further drivers are not listed. */
    uint32_t driver_count;
    /* driver_count names, NUL-terminated: "gpu.example.com", ... */
    const char *const *driver_names;
    /* node_count + 1 elements. Node i has the devices from first_of_node[i] up to, but not including,
     * first_of_node[i + 1]. */
    const uint32_t *first_of_node;
    /* The driver of each device, from 0 to driver_count - 1. */
    const int32_t *driver;
    /* How much of each device is free, from 0 to MARTLET_DEVICE_WHOLE. For a shared device with
     * several capacities, the smallest fraction. */
    const int32_t *free;
};

/* A summary of the cluster, from which a strategy can tell what later pods will probably request.
 * The host updates it after a sixteenth of the pods has changed, and then calls `score`, not
 * `rescore`. Its rows are those of `allocatable`, followed by one for each driver of `devices`, in
 * whole devices. */
struct martlet_mix {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* resource_count, plus driver_count if the strategy reads devices. */
    uint32_t row_count;
    /* By row: the sum over all nodes, the amount of the node that has most, and the sum of the
     * requests of all pods on nodes. */
    const double *allocatable;
    const double *largest;
    const double *requested;
    /* Number of shapes: the most frequent sets of requests of the pods on nodes, except tied_pods.
     * At most 64 with extended resources or devices, and 64 without. */
    uint32_t shape_count;
    /* Zero. */
    uint32_t reserved;
    /* Number of pods of each shape. */
    const int32_t *pods;
    /* requests[shape * row_count + row]: what one such pod requests. */
    const double *requests;
    /* device_counts[shape * row_count + row]: over how many devices that request is divided; 0 in
     * the rows of resources. */
    const int32_t *device_counts;
};

/* A label or annotation of nodes that the strategy has selected with `label_keys`. */
struct martlet_node_label {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Number of different values. */
    uint32_t value_count;
    /* The values, NUL-terminated. */
    const char *const *values;
    /* The values as decimal numbers; NaN for one that is not a number. */
    const double *numbers;
    /* The value of each node, from 0 to value_count - 1, or -1 if it lacks the label. */
    const int32_t *value_of_node;
};

/* A label of pods that the strategy has selected with `label_keys`. */
struct martlet_pod_label {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Zero. */
    uint32_t reserved;
    /* The pod's value, NUL-terminated. NULL if it lacks the label. */
    const char *value;
    /* Pods on each node that have this value. In martlet_pod.labels, those of the pod's namespace
     * that are not terminating; in martlet_pod.cluster_labels, all of them. NULL if value is. */
    const int32_t *pods_on_node;
};

/* The labels and annotations that a strategy reads. The keys are NUL-terminated, end at the first
 * NULL, and live as long as the instance. */
struct martlet_label_keys {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Zero. */
    uint32_t reserved;
    /* Arrays of MARTLET_LABELS_MAX elements, which the host has set to NULL. */
    const char **of_nodes;
    const char **of_pods;

    /* Since 1.5: */

    /* Labels of pods, which are counted across all namespaces. */
    const char **of_pods_in_cluster;
    const char **annotations_of_nodes;
    const char **annotations_of_pods;
};

/* All nodes, as they stand at the moment of the question. Node i is element i of every array over
 * nodes. A place without a node has nothing allocatable and is never feasible. */
struct martlet_nodes {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Number of places for nodes in use, those without a node included. */
    uint32_t node_count;
    /* Elements from one row to the next; node_count rounded up. */
    uint32_t node_stride;
    /* Number of rows in allocatable and requested. */
    uint32_t resource_count;
    /* resource_count names, NUL-terminated: "cpu", "memory", "example.com/gpu", ... */
    const char *const *resource_names;
    /* allocatable[row * node_stride + node]: what the node offers to pods. */
    const int64_t *allocatable;
    /* requested[row * node_stride + node]: what its pods have asked for. */
    const int64_t *requested;
    /* Rows cpu and memory again, where a container that asks for none counts as asking for 100
     * thousandths of a core and 200 MiB; for scores, so that such pods are not all put together. */
    const int64_t *scoring_requested;
    /* Zone of each node, from 0 to zone_count - 1, or -1 if its labels name none. */
    const int32_t *zone_of_node;
    /* Number of different zones. */
    uint32_t zone_count;
    /* Zero. */
    uint32_t reserved;
    /* How many of the pods on each node can run on no other, such as those of a DaemonSet. They
     * count in `requested`, too. NULL if there are none on any node. */
    const int32_t *tied_pods;

    /* NULL if no node has a device. */
    const struct martlet_devices *devices;
    const struct martlet_mix *mix;
    /* One for each key of martlet_label_keys.of_nodes, in that order. */
    const struct martlet_node_label *const *labels;
    /* Number of pointers in labels. */
    uint64_t label_count;

    /* Rows cpu and memory: what each node really uses, according to the metrics API. Smoothed over
     * about a minute. A pod that has not been measured yet counts with its expected_usage from the
     * moment at which it is placed. No call precedes the first reading. Without fresh metrics, this
     * equals scoring_requested. After each measurement the host calls `score`, not `rescore`. */
    const int64_t *used;

    /* Since 1.5: */

    /* Rows cpu, memory and ephemeral storage: the sum of martlet_pod.limits of each node's pods. */
    const int64_t *limits;
    /* One for each key of martlet_label_keys.annotations_of_nodes, in that order. */
    const struct martlet_node_label *const *annotations;
    /* Number of pointers in annotations. */
    uint64_t annotation_count;
};

/* Keep pods of one kind apart over the domains of a topology, as far as possible. */
struct martlet_spread {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* How uneven the domains may be before it matters; at least 1. */
    int32_t skew_max;
    /* Number of domains; 0 if each node is a domain of its own. */
    uint32_t domain_count;
    /* Domains that have a feasible node. */
    uint32_t feasible_domain_count;
    /* What a pod in a domain weighs: ln(feasible_domain_count + 2). Given, so that a strategy
     * needs no mathematical library and all of them weigh alike. */
    double pod_weight;
    /* Domain of each node, or -1 if it is in none. NULL if each node is a domain of its own. */
    const int32_t *domain_of_node;
    /* Pods of that kind by domain, or by node if each node is a domain of its own. */
    const int32_t *pods_in_domain;
};

/* A class of pods that are alike to the scheduler, and what the host found out about it. */
struct martlet_pod {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Its priority; higher is more important. */
    int32_t priority;
    /* What it asks for: one element a row of martlet_nodes.allocatable; pods is 1. */
    const int64_t *requests;
    /* cpu and memory as in martlet_nodes.scoring_requested. */
    const int64_t *scoring_requests;
    /* 1 for each node that passed the host's filters, otherwise 0. */
    const uint8_t *feasible;
    /* Number of ones in feasible; at least 1. */
    uint32_t feasible_count;
    /* Number of pointers in spreads. */
    uint32_t spread_count;
    /* Wishes to keep pods of its kind apart. NULL if there are none. */
    const struct martlet_spread *const *spreads;
    /* Sum of the weights of the preferred node affinity terms that each node matches. NULL if the
     * pod prefers none. */
    const int32_t *preferred_affinity;
    /* Number of taints with effect PreferNoSchedule on each node that the pod does not tolerate.
     * NULL if there are none on any node. */
    const int32_t *avoided_taints;
    /* Pods on each node that have the same controller. NULL if the pod has none. */
    const int32_t *owner_pods;
    /* Pods on each node that belong to the same services and controllers (as Kubernetes' default
     * spreading groups them). NULL if it belongs to none. */
    const int32_t *group_pods;
    /* Notes about each node that the host keeps for this class, as it keeps the scores: at
     * `rescore` they hold what the strategy wrote with its last answer, at `score` anything. They
     * may be written to by both, and save work that need not be done again. Never NULL. */
    int32_t *notes;

    /* 1 if its controller is a ReplicaSet, StatefulSet or ReplicationController, otherwise 0. */
    int32_t is_replica;
    /* The node that would have more than two thirds of the workload's replicas with this pod, or -1.
     * The first replica has none. */
    int32_t crowded_node;
    /* How well each feasible node satisfies a soft rule, from 0 to 100, as in kube-scheduler. NULL if
     * the rule does not apply. The rules are: the pod's ScheduleAnyway constraints; preferred
     * affinity and anti-affinity between pods; preferred node affinity; PreferNoSchedule taints; and
     * the order of a claim's firstAvailable. */
    const int32_t *spread_scores;
    const int32_t *pod_affinity_scores;
    const int32_t *node_affinity_scores;
    const int32_t *taint_scores;
    const int32_t *device_scores;
    /* The score that the default strategy would give each feasible node, from 0 to 1,400. Includes
     * the soft rules. */
    const int32_t *host_scores;
    /* [driver * node_stride + node], for feasible nodes: how many devices the pod would get there,
     * and how much of each on average. NULL if it needs no new devices. */
    const int32_t *device_counts;
    const int32_t *device_shares;
    /* One for each key of martlet_label_keys.of_pods, in that order. */
    const struct martlet_pod_label *const *labels;
    /* Number of pointers in labels. */
    uint64_t label_count;

    /* cpu and memory that the pod will probably use: the mean of the measured pods of its workload,
     * or else scoring_requests times the part of their requests that all measured pods use.
     * NULL in `order`. */
    const int64_t *expected_usage;

    /* Since 1.5, and NULL in `order`: */

    /* Its limits of cpu, memory and ephemeral storage, added up as its requests are. A container
     * without a limit adds nothing. */
    const int64_t *limits;
    /* The value for each key of martlet_label_keys.annotations_of_pods, in that order:
     * NUL-terminated, or NULL if the pod lacks the annotation. */
    const char *const *annotations;
    /* Number of pointers in annotations. */
    uint64_t annotation_count;
    /* One for each key of martlet_label_keys.of_pods_in_cluster, in that order. */
    const struct martlet_pod_label *const *cluster_labels;
    /* Number of pointers in cluster_labels. */
    uint64_t cluster_label_count;
};

/* One part of a node's score, for people to read. */
struct martlet_score_part {
    /* sizeof this struct, as the host knows it; also the step from one element to the next. */
    uint32_t size;
    /* What the part is multiplied with. */
    int32_t weight;
    /* Its name, NUL-terminated. Lives as long as the library. */
    const char *name;
    /* What was measured, and its score, usually from 0 to 100. The node's score is the sum of weight
     * times normalized. */
    int64_t raw;
    int64_t normalized;
};

/* How much each of Kubernetes' scores counts, from 0 to 100. */
struct martlet_weights {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    int32_t least_allocated;
    int32_t balanced_allocation;
    int32_t pod_topology_spread;
    int32_t inter_pod_affinity;
    int32_t node_affinity;
    int32_t taint_toleration;
};

/* Levels of `log`. */
#define MARTLET_LOG_DEBUG 0
#define MARTLET_LOG_INFO 1
#define MARTLET_LOG_WARNING 2
#define MARTLET_LOG_ERROR 3

/* What the host does for a library. May be used until the process ends, from within any function
 * that the host has called. */
struct martlet_host {
    /* sizeof this struct, as the host knows it. */
    uint32_t size;
    /* Zero. */
    uint32_t reserved;
    /* To be passed to the functions below. */
    void *context;
    /* Writes a line of count bytes in UTF-8, at most 1024, to the server's log. */
    void (*log)(void *context, int32_t level, const char *text, uint64_t count);
    /* Adds to a counter, which /metrics shows as martlet_strategy_counter_total with the library's
     * id and this name: NUL-terminated, at most 63 lower-case letters, digits and underscores. */
    void (*counter_add)(void *context, const char *name, uint64_t amount);
};

/* The one thing a library exports:
 * `const struct martlet_scheduler_plugin martlet_scheduler_plugin`. */
struct martlet_scheduler_plugin {
    /* sizeof this struct, as the library knows it. */
    uint32_t size;
    /* MARTLET_SCHEDULER_MAGIC. */
    uint32_t magic;
    /* MARTLET_SCHEDULER_ABI_MAJOR and _MINOR, as the library was compiled. */
    uint16_t abi_major;
    uint16_t abi_minor;
    /* Zero. */
    uint32_t reserved;
    /* MARTLET_READS_... of this header, or-ed. */
    uint64_t capabilities;
    /* Its name, NUL-terminated, at most 63 bytes: lower-case letters, digits and hyphens. The
     * file is called libmartlet-ID.so. */
    const char *id;
    /* Its version, NUL-terminated, at most 63 bytes. */
    const char *version;
    /* MARTLET_SCHEDULER_HEADER_SHA256 of martlet_scheduler_hash.h: which text of this header it
     * was compiled with. For reports; the versions decide. May be NULL. */
    const char *header_sha256;

    /* Makes an instance for a configuration.
     * config: spec.config of the SchedulingPolicy as JSON, config_count bytes, not terminated;
     * "{}" if there is none. instance: where to put a pointer of the strategy's own, which may be
     * NULL. error: where to put one sentence without a newline, NUL-terminated, of at most
     * error_capacity bytes, in case of failure. Required. */
    int32_t (*create)(const char *config, uint64_t config_count, void **instance, char *error,
                      uint64_t error_capacity);
    /* Ends an instance. May be NULL if create allocates nothing. */
    void (*destroy)(void *instance);
    /* Checks the instance by itself: arithmetic on data of its own, within milliseconds. error as
     * for create. May be NULL. */
    int32_t (*self_test)(void *instance, char *error, uint64_t error_capacity);
    /* Writes a score for every feasible node into scores[0 ..< node_count]. What it writes for
     * others does not matter. Required. */
    int32_t (*score)(void *instance, const struct martlet_nodes *nodes,
                     const struct martlet_pod *pod, int32_t *scores);
    /* As score, but scores still holds this strategy's answer to the last question about this
     * class, and since then nothing has changed but what is known of dirty_count nodes, and the
     * domains they are in: dirty names them in no order, each once. crowded_node, host_scores and
     * the scores of soft rules compare nodes, so they may have changed for any node. May return
     * MARTLET_ASK_AGAIN. May be NULL. */
    int32_t (*rescore)(void *instance, const struct martlet_nodes *nodes,
                       const struct martlet_pod *pod, const uint32_t *dirty, uint32_t dirty_count,
                       int32_t *scores);
    /* Narrows: may turn ones in feasible into zeros, which the host has copied for it from
     * pod->feasible. Before a preemption, feasible has the nodes on which the pod may fit after it.
     * A failure leaves the pod pending. May be NULL. */
    int32_t (*filter)(void *instance, const struct martlet_nodes *nodes,
                      const struct martlet_pod *pod, uint8_t *feasible);
    /* In which order to schedule a window of waiting pods of equal priority: writes each index
     * from 0 to count - 1 once into order. A window has at most 256 pods. They have not been
     * filtered yet: they have requests, priority and is_replica, and all nodes count as feasible.
     * May be NULL. */
    int32_t (*order)(void *instance, const struct martlet_nodes *nodes,
                     const struct martlet_pod *const *pods, uint32_t count, uint32_t *order);
    /* The parts whose weighted sum is the score of one feasible node: writes at most capacity
     * parts, whose size fields the host has filled in, and their number into count. May be NULL. */
    int32_t (*explain)(void *instance, const struct martlet_nodes *nodes,
                       const struct martlet_pod *pod, uint32_t node,
                       struct martlet_score_part *parts, uint32_t capacity, uint32_t *count);
    /* A struct agreed upon under that name, or NULL. May be NULL. */
    const void *(*get_extension)(const char *name);

    /* Offers the host's services, once and before anything else. May be NULL. */
    void (*connect)(const struct martlet_host *host);
    /* Says that the score is the weighted sum of Kubernetes' own scores, and writes the weights.
     * The host then computes it, which is faster, and does not ask `score`. Any answer but
     * MARTLET_OK: it is not. May be NULL. */
    int32_t (*weights)(void *instance, struct martlet_weights *weights);

    /* Selects labels and annotations. Called once, after create. May be NULL. */
    void (*label_keys)(void *instance, struct martlet_label_keys *keys);
    /* Called when a pod that needs devices has got its node. Writes a score for each of the node's
     * devices, starting with scores[0]. Within each pool, the host tries devices with higher scores
     * first, and takes those that satisfy the claims. Needs MARTLET_READS_DEVICES. May be NULL. */
    int32_t (*score_devices)(void *instance, const struct martlet_nodes *nodes,
                             const struct martlet_pod *pod, uint32_t node, int32_t *scores);

    /* Returns the MARTLET_READS_... of an instance, in place of `capabilities`, for a strategy whose
     * settings decide what it reads. Called once, after create. May be NULL. */
    uint64_t (*reads)(void *instance, uint64_t capabilities);
};

#endif
