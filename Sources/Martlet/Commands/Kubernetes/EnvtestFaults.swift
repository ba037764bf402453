import API
import ArgumentParser
import Glibc
import Logging
import Posix

/// Tells a test suite about its faults. envtest ignores the API server's exit status, and by default its output too.
enum EnvtestFaults {
    /// Longer than the 20 seconds after which envtest's `Stop` returns an error.
    private static let failingStopTime: Duration = .seconds(25)

    @Sendable static func log(_ fault: String) {
        Logger(label: "fault").warning("\(fault)")
        showIfDiscarded("fault: \(fault)")
    }

    /// Prints the count. Without a fault, it fails in the only way that envtest notices: it does not stop in time.
    static func finish(_ faults: InjectedFaults) async throws {
        let late: String = "kube-apiserver delays its exit, so that envtest fails: MARTLET_ENVTEST_FAULTS had no effect"
        for line in [faults.summary] + (faults.hasInjected ? [] : [late]) {
            LogOutput.writeLine(line)
            showIfDiscarded(line)
        }
        guard !faults.hasInjected else { return }
        try await Task.sleep(for: failingStopTime)
        throw ExitCode.failure
    }

    private static let suite: pid_t = getppid()

    /// Writes to the suite's standard error, which `go test` shows after a failure. It waits for all who keep that open.
    private static func showIfDiscarded(_ line: String) {
        var own = stat()
        var null = stat()
        guard unsafe fstat(STDERR_FILENO, &own) == 0, unsafe lstat("/dev/null", &null) == 0,
            own.st_rdev == null.st_rdev, suite == getppid()
        else { return }
        let file: Int32 = unsafe open("/proc/\(suite)/fd/2", O_WRONLY | O_APPEND | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
        guard file >= 0 else { return }
        LogOutput.writeLine(line, to: file)
        close(file)
    }
}
