"""Builds the strategy `own`, which reads one label of nodes and has no settings."""

import pathlib
import subprocess

from plane import ROOT

MARK = "example.com/mark"
SOURCE = """
#include "martlet_scheduler.h"
#define marked (nodes->labels[0]->value_of_node[node] >= 0)
static int32_t create(const char *config, uint64_t count, void **instance, char *error, uint64_t capacity) {
    return count > 2 ? MARTLET_FAILED : MARTLET_OK;
}
static void label_keys(void *instance, struct martlet_label_keys *keys) { keys->of_nodes[0] = MARK; }
static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod, int32_t *out) {
    for (uint32_t node = 0; node < nodes->node_count; node++) if (pod->feasible[node]) out[node] = (SCORE);
    return MARTLET_OK;
}
static int32_t filter(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint8_t *out) {
    for (uint32_t node = 0; node < nodes->node_count; node++) if (REJECTS) out[node] = 0;
    return MARTLET_OK;
}
const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin), .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR, .abi_minor = MARTLET_SCHEDULER_ABI_MINOR, .id = "own", .version = "1",
    .capabilities = READS, .create = create, .label_keys = label_keys, .score = score, .filter = filter};
"""


def install(directory: pathlib.Path, score: str = "50", rejects: str = "0", reads: str = "0") -> pathlib.Path:
    """`score` and `rejects` are C expressions, in which `marked` says whether the node has the label."""
    new, headers = directory / "new", ROOT / "Sources/SchedulerPlugins/CSchedulerABI/include"
    macros = [f'-DMARK="{MARK}"', f"-DSCORE={score}", f"-DREJECTS={rejects}", f"-DREADS={reads}"]
    command = ["cc", "-shared", "-fPIC", "-I", headers, *macros, "-o", new, "-xc", "-"]
    subprocess.run(command, input=SOURCE, text=True, check=True)
    new.chmod(0o755)
    return new.replace(directory / "libmartlet-own.so")
