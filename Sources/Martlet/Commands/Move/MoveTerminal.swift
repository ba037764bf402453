import Glibc
import Moves
import Posix
import Synchronization

/// Shows a command's plan and progress, and takes the user's confirmation and interruption.
final class MoveTerminal: MoveConsole {
    private let text: MoveText
    private let output: Int32
    private let isConfirmed: Bool
    private let timeout: Duration?
    private let hasSignal = Atomic<Bool>(false)

    /// Longer than a run tries to undo its moves.
    private static let stopMax = Duration.seconds(70)

    /// - Parameter output: A file descriptor.
    init(_ text: MoveText, output: Int32, isConfirmed: Bool, timeout: Duration?) {
        self.text = text
        self.output = output
        self.isConfirmed = isConfirmed
        self.timeout = timeout
    }

    var isInterrupted: Bool { hasSignal.load(ordering: .relaxed) }

    /// A closed output is no reason to leave moves open.
    func say(_ line: String) { LogOutput.writeLine(line, to: output) }

    func show(_ plan: MoveReport) { text.plan(plan).forEach(say) }

    /// From here on, the first signal only requests the end.
    func confirm() -> Bool {
        if !isConfirmed {
            LogOutput.writeLine("Continue? [y/N]")
            guard ["y", "yes"].contains(readLine()?.lowercased()) else { return false }
        }
        let signals = Signals(endsAtHangup: true)
        Task {
            await signals.wait()
            hasSignal.store(true, ordering: .relaxed)
            await Self.giveUp(after: Self.stopMax)
        }
        if let timeout { Task { await Self.giveUp(after: timeout + Self.stopMax) } }
        return true
    }

    /// A run notices that it should stop only between two requests, which may hang.
    private static func giveUp(after pause: Duration) async {
        do { try await Task.sleep(for: pause) } catch { return }
        LogOutput.writeLine("the API server does not respond: run the command again to end the moves that are open")
        ProcessEnd.now(status: 1)
    }
}
