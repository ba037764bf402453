/* Checks the layout of the structs in martlet_scheduler.h. Contains no code to link. */
#include "martlet_scheduler.h"

#include <stddef.h>

_Static_assert(offsetof(struct martlet_nodes, size) == 0, "begins with its size");
_Static_assert(offsetof(struct martlet_spread, size) == 0, "begins with its size");
_Static_assert(offsetof(struct martlet_pod, size) == 0, "begins with its size");
_Static_assert(offsetof(struct martlet_score_part, size) == 0, "begins with its size");
_Static_assert(offsetof(struct martlet_scheduler_plugin, size) == 0, "begins with its size");

/* Layout of version 1.4 on 64-bit machines, which never changes: later versions only append. */
_Static_assert(offsetof(struct martlet_nodes, used) == 104, "layout of 1.4");
_Static_assert(offsetof(struct martlet_pod, expected_usage) == 176, "layout of 1.4");
_Static_assert(offsetof(struct martlet_spread, pods_in_domain) == 32, "layout of 1.4");
_Static_assert(offsetof(struct martlet_score_part, normalized) == 24, "layout of 1.4");
_Static_assert(offsetof(struct martlet_weights, taint_toleration) == 24, "layout of 1.4");
_Static_assert(offsetof(struct martlet_host, counter_add) == 24, "layout of 1.4");
_Static_assert(offsetof(struct martlet_devices, free) == 32, "layout of 1.4");
_Static_assert(offsetof(struct martlet_mix, device_counts) == 56, "layout of 1.4");
_Static_assert(offsetof(struct martlet_node_label, value_of_node) == 24, "layout of 1.4");
_Static_assert(offsetof(struct martlet_pod_label, pods_on_node) == 16, "layout of 1.4");
_Static_assert(offsetof(struct martlet_label_keys, of_pods) == 16, "layout of 1.4");
_Static_assert(offsetof(struct martlet_scheduler_plugin, reads) == 152, "layout of 1.4");

/* Layout of version 1.5. */
_Static_assert(offsetof(struct martlet_nodes, annotation_count) == 128, "layout of 1.5");
_Static_assert(offsetof(struct martlet_pod, cluster_label_count) == 216, "layout of 1.5");
_Static_assert(offsetof(struct martlet_label_keys, annotations_of_pods) == 40, "layout of 1.5");
