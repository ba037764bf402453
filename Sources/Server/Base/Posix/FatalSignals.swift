import Glibc

/// Signals that end the process with a core file.
///
/// Swift's runtime handles these signals: it prints a backtrace and returns, and the failed instruction then
/// fails again. After a signal from another process (a watchdog, `kill -ABRT`), the process would continue.
package enum FatalSignals {
    private typealias Handler =
        @convention(c) (
            Int32, UnsafeMutablePointer<siginfo_t>?, UnsafeMutableRawPointer?
        ) -> Void

    private static let numbers = [SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGQUIT, SIGSEGV, SIGTRAP]
    /// The runtime's handler, which is the same for all signals. Set before any handler reads it.
    nonisolated(unsafe) private static var printBacktrace: Handler?

    /// Ends the process on each of these signals, after the backtrace.
    package static func endProcess() {
        for number in numbers {
            var action = sigaction()
            guard unsafe sigaction(number, nil, &action) == 0,
                action.sa_flags & SA_SIGINFO != 0,
                let handler = unsafe action.__sigaction_handler.sa_sigaction
            else { continue }  // Without a handler of the runtime, the signal ends the process.
            unsafe printBacktrace = handler
            unsafe action.__sigaction_handler.sa_sigaction = { number, information, context in
                unsafe FatalSignals.printBacktrace?(number, information, context)
                // Otherwise the failed instruction runs again and ends the process.
                guard let information = unsafe information, unsafe information.pointee.si_code <= 0
                else { return }
                signal(number, SIG_DFL)
                raise(number)
            }
            unsafe sigaction(number, &action, nil)
        }
    }
}
