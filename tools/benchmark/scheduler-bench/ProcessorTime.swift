internal import Glibc

/// Processor time of this thread. Other threads and processes on the machine do not affect it.
func processorTime() -> Duration {
    var time = timespec()
    // Cannot fail: the clock exists and the address is valid.
    unsafe _ = clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
}
