import NIOCore
import NIOPosix

/// The event loop that runs the calling code, if any.
package enum CurrentEventLoop {
    /// Runs `work` after the sockets and tasks that are ready now; at once on other threads.
    ///
    /// A thread that is woken this way finds the work of all these requests, instead of being woken for each.
    package static func afterReadyWork(_ work: @escaping @Sendable () -> Void) {
        guard let loop = MultiThreadedEventLoopGroup.currentEventLoop else { return work() }
        loop.execute(work)
    }
}
