// Swift 6.3's Mutex waits on a priority-inheritance futex, which hands the lock to a sleeping thread. Under contention,
// every step then costs a context switch (swiftlang/swift#88440). A release is linked so that a contended Mutex calls
// these functions instead, which let any running thread take a free lock.
//
// The uncontended paths stay Swift's: they exchange 0 for the thread's ID, and the ID for 0.
#define _GNU_SOURCE
#include <linux/futex.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define METHOD __attribute__((swiftcall, visibility("hidden")))
#define SELF _Atomic uint32_t *word __attribute__((swift_context))

enum { spins_max = 100 };

METHOD void martlet_lock(uint32_t thread, SELF) __asm__("__wrap_$s15Synchronization12_MutexHandleV9_lockSlowyys6UInt32VF");
METHOD bool martlet_try_lock(SELF) __asm__("__wrap_$s15Synchronization12_MutexHandleV12_tryLockSlowSbyF");
METHOD void martlet_unlock(SELF) __asm__("__wrap_$s15Synchronization12_MutexHandleV11_unlockSlowyyF");

static void relax(void) {
#if defined(__x86_64__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("yield");
#endif
}

METHOD void martlet_lock(uint32_t thread, SELF) {
    // A thread that has slept cannot know whether others still do, so its unlock must wake one.
    uint32_t held = thread;
    for (int spins = 0;;) {
        uint32_t seen = atomic_load_explicit(word, memory_order_relaxed);
        if (seen == 0) {
            if (atomic_compare_exchange_weak_explicit(word, &seen, held, memory_order_acquire, memory_order_relaxed))
                return;
        } else if ((seen & FUTEX_TID_MASK) == thread) {
            fputs("Fatal error: a thread has locked a Mutex that it holds\n", stderr);
            abort();
        } else if ((seen & FUTEX_WAITERS) == 0 && spins++ < spins_max) {
            relax();
        } else if (atomic_compare_exchange_weak_explicit(word, &seen, seen | FUTEX_WAITERS, memory_order_relaxed,
                                                         memory_order_relaxed)) {
            syscall(SYS_futex, word, FUTEX_WAIT_PRIVATE, seen | FUTEX_WAITERS, NULL);
            held = thread | FUTEX_WAITERS;
            spins = 0;
        }
    }
}

METHOD bool martlet_try_lock(SELF) {
    (void)word;
    return false;
}

METHOD void martlet_unlock(SELF) {
    atomic_store_explicit(word, 0, memory_order_release);
    syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, 1);
}
