import Synchronization
import Testing

/// The settings of one line that the test has not read. Fails the test if any are left when the line is released,
/// because a case with a misspelled setting does not test what it says.
public final class UnreadSettings: Sendable {
    private let line: String
    private let keys: Mutex<Set<String>>

    public init(_ keys: some Sequence<String>, line: String) {
        self.line = line
        self.keys = Mutex(Set(keys))
    }

    deinit {
        for key in keys.withLock({ $0.sorted() }) {
            Issue.record("the test does not read `\(key)` in `\(line)`: correct or remove it")
        }
    }

    public func remove(_ key: String) { keys.withLock { _ = $0.remove(key) } }
    public func removeAll() { keys.withLock { $0.removeAll() } }
}
