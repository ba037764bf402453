import Synchronization

/// Counts finished work for ``Progress``: a bar on a terminal, and an occasional line in a log.
package final class ProgressBar: Sendable {
    private static let width = 30

    private let total: Int
    private let unit: String
    private let done = Mutex<Int>(0)
    private let progress: Progress =
        Progress.isTerminal
        ? Progress(after: .seconds(1), interval: .milliseconds(100)) { Progress.show($0) }
        : Progress(after: .seconds(30), interval: .seconds(30))

    package init(total: Int, unit: String) {
        self.total = total
        self.unit = unit
    }

    /// - Parameter detail: Follows the count.
    package func advance(by count: Int, detail: String = "") {
        done.withLock { done in
            done += count
            progress.report("\(bar(done))\(done) of \(total) \(unit)\(detail)")
        }
    }

    package func clear() { Progress.clear() }

    private func bar(_ done: Int) -> String {
        guard Progress.isTerminal else { return "" }
        let filled: Int = min(Self.width, Self.width * done / max(total, 1))
        return "[\(String(repeating: "#", count: filled))\(String(repeating: ".", count: Self.width - filled))] "
    }
}
