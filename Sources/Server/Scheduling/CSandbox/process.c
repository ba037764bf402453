#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { stack_bytes_max = 64 << 20, descriptors_max = 256 };

int sandbox_create_memory(int64_t bytes) {
    int file = memfd_create("martlet-strategy", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (file < 0) return -1;
    // Access to a mapped file beyond its end would crash the server.
    if (ftruncate(file, bytes) == 0 && fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) == 0) {
        return file;
    }
    close(file);
    return -1;
}

void sandbox_prepare_streams(void) {
    closefrom(STDERR_FILENO + 1);
    setlinebuf(stdout);
}

static int lower(int resource, rlim_t value) {
    struct rlimit limit;
    if (getrlimit(resource, &limit) != 0) return -1;
    if (value < limit.rlim_max) limit.rlim_max = value;
    limit.rlim_cur = limit.rlim_max;
    return setrlimit(resource, &limit);
}

int sandbox_limit_resources(uint64_t memory_bytes) {
    // Only a preference, which a container with a read-only /proc cannot state.
    int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (score >= 0) {
        (void)!write(score, "1000", 4);
        close(score);
    }
    // A core dump would delay the fallback. The limit 1 also stops dumps to a program, which 0 does not.
    return lower(RLIMIT_CORE, 1) | lower(RLIMIT_DATA, memory_bytes) | lower(RLIMIT_STACK, stack_bytes_max) |
           lower(RLIMIT_NOFILE, descriptors_max);
}

int sandbox_limit_work(uint64_t cpu_seconds, uint64_t file_bytes) {
    return lower(RLIMIT_CPU, cpu_seconds) | lower(RLIMIT_FSIZE, file_bytes);
}

int sandbox_drop_privileges(void) {
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {0};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return -1;
    return (int)syscall(SYS_capset, &header, none);
}

static void *wait_for_hangup(void *socket) {
    struct pollfd hangup = {.fd = (int)(intptr_t)socket};
    while (poll(&hangup, 1, -1) < 0 && errno == EINTR) {}
    _exit(0);
}

// PR_SET_PDEATHSIG would end the process with the thread that started it, which may be short-lived.
int sandbox_exit_on_hangup(int socket) {
    pthread_t thread;
    errno = pthread_create(&thread, NULL, wait_for_hangup, (void *)(intptr_t)socket);
    return errno == 0 ? 0 : -1;
}
