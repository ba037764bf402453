// After a stack overflow, a signal handler can run only on an alternate stack, and each thread needs its own.
// Dispatch has no hook for the start of its threads, so this file wraps pthread_create for the whole process.
#define _GNU_SOURCE
#include "signal_stacks.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>

enum { signal_stack_bytes = 128 * 1024 };

void martlet_install_main_signal_stack(void) {
    static char memory[signal_stack_bytes];
    sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = sizeof memory}, NULL);
}

// Sanitizers have their own wrapper.
#if !__has_feature(address_sanitizer) && !__has_feature(thread_sanitizer)

struct start {
    void *(*routine)(void *);
    void *argument;
};

static void *run_with_signal_stack(void *allocated) {
    struct start start = *(struct start *)allocated;
    free(allocated);
    // An overflow happens at the other end of the thread's stack. These pages are untouched until a signal arrives.
    char memory[signal_stack_bytes];
    sigaltstack(&(stack_t){.ss_sp = memory, .ss_size = sizeof memory}, NULL);
    void *result = start.routine(start.argument);
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    return result;
}

static __typeof__(pthread_create) *create_thread;

// Runs before main: dlsym would wait later while a library is being loaded.
__attribute__((constructor)) static void find_create_thread(void) {
    if (!create_thread) create_thread = dlsym(RTLD_NEXT, "pthread_create");
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*routine)(void *), void *argument) {
    find_create_thread();  // Another constructor may have come first.
    size_t bytes;
    if (attributes && pthread_attr_getstacksize(attributes, &bytes) == 0 && bytes < 4 * signal_stack_bytes) {
        return create_thread(thread, attributes, routine, argument);
    }
    struct start *start = malloc(sizeof *start);
    if (!start) return EAGAIN;
    *start = (struct start){routine, argument};
    int code = create_thread(thread, attributes, run_with_signal_stack, start);
    if (code != 0) free(start);
    return code;
}

#endif
