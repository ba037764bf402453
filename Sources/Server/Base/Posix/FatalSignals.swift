import CSignalStacks
import Crashes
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
    /// Set before any component runs.
    nonisolated(unsafe) private static var historyPath: String?
    private static let recordSecondsMax: UInt32 = 5

    /// Ends the process on each of these signals, after the name of the crashed activity and the backtrace.
    package static func endProcess() {
        martlet_install_main_signal_stack()
        // The first use allocates memory, which the handler must not do.
        _ = (Activity.current, RequestActivity.current)
        for number in numbers {
            var action = sigaction()
            unsafe sigaction(number, nil, &action)
            if action.sa_flags & SA_SIGINFO != 0 { unsafe printBacktrace = action.__sigaction_handler.sa_sigaction }
            action.sa_flags |= SA_SIGINFO | SA_ONSTACK
            unsafe action.__sigaction_handler.sa_sigaction = { number, information, context in
                let isSent: Bool = unsafe (information?.pointee.si_code ?? 0) <= 0
                if number == SIGBUS, !isSent,
                    unsafe WorkFile.current?.detach(at: information?.pointee._sifields._sigfault.si_addr) == true
                {
                    return
                }
                if unsafe !isSent || information?.pointee._sifields._kill.si_pid == getpid() {
                    FatalSignals.recordActivity()
                }
                WorkFile.current?.recordCrash()
                unsafe FatalSignals.printBacktrace?(number, information, context)
                signal(number, SIG_DFL)
                // Otherwise the failed instruction runs again and ends the process.
                if isSent { raise(number) }
            }
            unsafe sigaction(number, &action, nil)
        }
    }

    /// Appends a line of ``CrashHistory`` to this file if a component crashes. Call before components start.
    package static func recordCrashes(in path: String) { unsafe historyPath = path }

    private static func recordActivity() {
        // Swift's runtime may need a lock that the crashed code holds. The alarm then ends the process.
        alarm(recordSecondsMax)
        defer { alarm(0) }
        if let request = RequestActivity.current { log("crash in ") { request.describe(to: &$0) } }
        guard let activity = Activity.current else { return }
        log("crash in ") { activity.describe(to: &$0) }
        guard let path = unsafe historyPath else { return }
        let file: Int32 = unsafe path.withCString { unsafe open($0, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600) }
        let crash = CrashHistory.Crash(seconds: Int64(time(nil)), activity)
        if file < 0 || !SignalOutput.write(to: file, { crash.writeLine(to: &$0) }) {
            log("the crash cannot be recorded in ") { $0.put("", path) }
        }
    }

    private static func log(_ start: String, _ rest: (inout SignalOutput) -> Void) {
        SignalOutput.write(to: STDERR_FILENO) {
            $0.put(start)
            rest(&$0)
            $0.put("\n")
        }
    }
}
