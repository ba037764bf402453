internal import Glibc
internal import Synchronization

/// Shows another thread whether a call of a strategy is in progress, so that it can detect one that does not
/// return.
///
/// All calls are made on one thread, and only that thread writes to it.
public final class StrategyCalls: Sendable {
    /// The role of the called strategy.
    public enum Role: UInt64, Sendable {
        /// The strategy that decides.
        case active = 1
        /// The strategy that is compared with the decisions.
        case shadow = 2

        /// The consequence of disabling a strategy with this role.
        var consequence: String {
            switch self {
            case .active: "the built-in strategy has taken over"
            case .shadow: "it is not compared any more"
            }
        }
    }

    /// One call. Its number is unique.
    public struct Call: Equatable, Sendable {
        fileprivate let number: UInt64
        public let role: Role
    }

    /// The number of calls so far times 4, plus the role during a call.
    private let state = Atomic<UInt64>(0)
    /// The calling thread's name in `/proc`.
    private let thread = Mutex<String?>(nil)

    public init() {}

    /// The call in progress, if any.
    public var current: Call? {
        let state = state.load(ordering: .relaxed)
        return Role(rawValue: state & 3).map { Call(number: state >> 2, role: $0) }
    }

    /// The state of the calling thread; nil if it cannot be read.
    package var usage: ProcessUsage? { thread.withLock { $0 }.flatMap { ProcessUsage(of: $0) } }

    public func begin(_ role: Role) {
        let number = (state.load(ordering: .relaxed) >> 2) &+ 1
        if number == 1 { recordThread() }
        state.store(number << 2 | role.rawValue, ordering: .relaxed)
    }

    public func end() { state.store(state.load(ordering: .relaxed) & ~3, ordering: .relaxed) }

    private func recordThread() {
        var name = [UInt8](repeating: 0, count: 64)
        let count = unsafe readlink("/proc/thread-self", &name, name.count)
        if count > 0 { thread.withLock { $0 = String(decoding: name[..<count], as: UTF8.self) } }
    }
}
