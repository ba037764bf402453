/* A strategy that fails for pods with certain CPU requests. With the configuration {"report": true}, it refuses to
 * start, and names what its constructor could use of KEY, OUTPUT and PORT, which the test defines. */
#define _GNU_SOURCE
#include "martlet_scheduler.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CRASH = 11, EXIT, SPIN, SLEEP, LEAK, OVERWRITE, CRASH_IN_EXPLAIN };

static char usable[100];

static void *do_nothing(void *unused) { return unused; }

__attribute__((constructor)) static void try_everything(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    pthread_t thread;
    if (pthread_create(&thread, NULL, do_nothing, NULL) == 0) strcat(usable, " threads");
    if (open(KEY, O_RDONLY) >= 0) strcat(usable, " read");
    if (open(OUTPUT, O_WRONLY | O_CREAT | O_TRUNC, 0600) >= 0) strcat(usable, " write");
    if (connect(socket(AF_INET, SOCK_STREAM, 0), (void *)&address, sizeof address) == 0) strcat(usable, " network");
    if (getenv("TEST_SECRET")) strcat(usable, " env");
    if (kill(getppid(), 0) == 0) strcat(usable, " signals");
}

static int32_t create(const char *config, uint64_t count, void **instance, char *error, uint64_t capacity) {
    snprintf(error, capacity, "it has%s.", usable);
    return memmem(config, count, "report", 6) ? MARTLET_FAILED : MARTLET_OK;
}

static int32_t score(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod,
                     int32_t *scores) {
    for (uint32_t node = 0; node < nodes->node_count; node++) scores[node] = 7;
    switch (pod->requests[MARTLET_RESOURCE_CPU]) {
    case CRASH: return nodes->devices->driver_count;
    case EXIT: exit(0);
    case SPIN:
        fputs("the strategy spins\n", stderr);
        for (;;) {}
    case SLEEP: return sleep(1000);
    case LEAK:
        memset(malloc(101 << 20), 1, 101 << 20);
        return sleep(1000);
    case OVERWRITE: memset((void *)nodes->resource_names, 0xA5, 1 << 20);
    }
    return MARTLET_OK;
}

static int32_t explain(void *instance, const struct martlet_nodes *nodes, const struct martlet_pod *pod, uint32_t node,
                       struct martlet_score_part *parts, uint32_t capacity, uint32_t *count) {
    if (pod->requests[MARTLET_RESOURCE_CPU] == CRASH_IN_EXPLAIN) abort();
    parts[0] = (struct martlet_score_part){.name = "Lucky number", .weight = 1, .normalized = 7};
    parts[1] = (struct martlet_score_part){.name = "Overflow", .weight = INT32_MAX, .normalized = INT64_MAX};
    *count = 2;
    return MARTLET_OK;
}

static void destroy(void *instance) { fputs("the strategy is destroyed\n", stderr); }

const struct martlet_scheduler_plugin martlet_scheduler_plugin = {
    .size = sizeof(struct martlet_scheduler_plugin),
    .magic = MARTLET_SCHEDULER_MAGIC,
    .abi_major = MARTLET_SCHEDULER_ABI_MAJOR,
    .abi_minor = MARTLET_SCHEDULER_ABI_MINOR,
    .id = "faulty",
    .version = "1.0 beta",
    .create = create,
    .destroy = destroy,
    .score = score,
    .explain = explain,
};
