internal import Synchronization

/// What one request or one reconcile may compute from its input. ``InputLimits`` limits the input itself.
///
/// Code whose work can grow faster than its input spends from the current task's budget before it does the work. An
/// exceeded budget stays exceeded. Code that cannot throw may therefore return an incomplete result, and whoever stores,
/// caches or sends a result calls ``check()`` first. Without a current budget, nothing is limited.
public final class Budget: Sendable {
    /// Why the work has stopped.
    public enum Exceeded: UInt8, Error, Sendable {
        case steps = 1
        case bytes
        case depth
        case cancelled
    }

    /// A step is a visit to one node, or a comparison of two short values: at most about 100 ns.
    public static let stepsMax: Int = 10_000_000
    /// Counts what is allocated, also if it is released again.
    public static let bytesMax: Int = 128 << 20

    @TaskLocal private static var current: Budget?

    private let stepsLeft: Atomic<Int>
    private let bytesLeft: Atomic<Int>
    private let reason: Atomic<UInt8> = Atomic(0)
    /// A task that the work starts inherits the budget, and may outlive the work.
    private let isOpen: Atomic<Bool> = Atomic(false)
    private let isCancellable: Bool

    /// Shorter lists and maps are read for free.
    private static let longCount: Int = 1024

    public convenience init(steps: Int = Budget.stepsMax, bytes: Int = Budget.bytesMax) {
        self.init(steps: steps, bytes: bytes, isCancellable: true)
    }

    private init(steps: Int, bytes: Int, isCancellable: Bool) {
        self.isCancellable = isCancellable
        stepsLeft = Atomic(steps)
        bytesLeft = Atomic(bytes)
    }

    /// The first limit that was exceeded.
    public var exceeded: Exceeded? { Exceeded(rawValue: reason.load(ordering: .relaxed)) }

    /// Runs `work` with this budget in place of the current one.
    public func run<Value, Failure: Error>(_ work: () throws(Failure) -> Value) throws(Failure) -> Value {
        isOpen.store(true, ordering: .relaxed)
        defer { isOpen.store(false, ordering: .relaxed) }
        return try Self.$current.withValue(self) { Result(catching: work) }.get()
    }

    nonisolated(nonsending) public func run<Value, Failure: Error>(
        _ work: nonisolated(nonsending) () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        isOpen.store(true, ordering: .relaxed)
        defer { isOpen.store(false, ordering: .relaxed) }
        return try await Self.run(as: self, work)
    }

    nonisolated(nonsending) private static func run<Value, Failure: Error>(
        as budget: Budget?, _ work: nonisolated(nonsending) () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        let result: Result<Value, Failure> = await $current.withValue(budget) {
            do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
        }
        return try result.get()
    }

    /// Runs `work` without a budget. For results that other requests share, which must be complete.
    public static func suspended<Value, Failure: Error>(_ work: () throws(Failure) -> Value) throws(Failure) -> Value {
        try $current.withValue(nil) { Result(catching: work) }.get()
    }

    nonisolated(nonsending) public static func suspended<Value, Failure: Error>(
        _ work: nonisolated(nonsending) () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        guard current != nil else { return try await work() }
        return try await run(as: nil, work)
    }

    /// Runs `work` with a new budget that ignores cancellation, so that the result does not depend on the caller and can be
    /// cached. The current budget pays for the steps afterwards.
    ///
    /// - Throws: If `work` exceeds its own budget, which also ends the current budget.
    public static func nested<Value>(steps: Int = Budget.stepsMax, _ work: () -> Value) throws(Exceeded) -> Value {
        let budget = Budget(steps: steps, bytes: bytesMax, isCancellable: false)
        let value = budget.run(work)
        if let exceeded = budget.exceeded {
            exceed(exceeded)
            throw exceeded
        }
        _ = spend(steps: steps - budget.stepsLeft.load(ordering: .relaxed))
        return value
    }

    /// Runs `work` like ``nested(steps:_:)``, but at no cost to the current budget. Returns nil if it exceeds its own.
    public static func separate<Value>(steps: Int = Budget.stepsMax, _ work: () -> Value) -> Value? {
        let budget = Budget(steps: steps, bytes: bytesMax, isCancellable: false)
        let value = budget.run(work)
        return budget.exceeded == nil ? value : nil
    }

    /// Runs `work` without a limit, and adds what it spends to `steps`.
    public static func counting<Value, Failure: Error>(steps: inout Int, _ work: () throws(Failure) -> Value)
        throws(Failure) -> Value
    {
        let budget = Budget(steps: .max, bytes: .max, isCancellable: false)
        defer { steps += .max - budget.stepsLeft.load(ordering: .relaxed) }
        return try budget.run(work)
    }

    /// Fills the current budget for a retry that another client has caused.
    public static func refill() {
        current?.stepsLeft.store(stepsMax, ordering: .relaxed)
        current?.bytesLeft.store(bytesMax, ordering: .relaxed)
    }

    /// Spends for one pass over a list or a map of the tree. The pass itself is always completed, but a loop that repeats it
    /// ends at its next check.
    @inline(__always)
    static func visit(_ count: Int, perStep: Int = 4) {
        if count >= longCount { _ = spend(steps: count / perStep) }
    }

    /// Spends from the current budget, and returns whether the work may continue.
    ///
    /// - Complexity: Looks up a task-local value, so a tight loop spends for all its iterations at once.
    public static func spend(steps: Int = 0, bytes: Int = 0) -> Bool { current?.subtract(steps, bytes) == nil }

    /// Spends from the current budget, and throws if the work must stop.
    public static func charge(steps: Int = 0, bytes: Int = 0) throws(Exceeded) {
        if let exceeded = current?.subtract(steps, bytes) { throw exceeded }
    }

    /// Throws if any work under the current budget has stopped early.
    public static func check() throws(Exceeded) {
        if let current, current.isOpen.load(ordering: .relaxed), let exceeded = current.exceeded { throw exceeded }
    }

    /// Ends the current budget.
    public static func exceed(_ limit: Exceeded) { current?.record(limit) }

    private func subtract(_ steps: Int, _ bytes: Int) -> Exceeded? {
        guard isOpen.load(ordering: .relaxed) else { return nil }
        if let exceeded { return exceeded }
        if stepsLeft.wrappingSubtract(steps, ordering: .relaxed).newValue < 0 { record(.steps) }
        if bytes > 0, bytesLeft.wrappingSubtract(bytes, ordering: .relaxed).newValue < 0 { record(.bytes) }
        if isCancellable, Task.isCancelled { record(.cancelled) }
        return exceeded
    }

    private func record(_ limit: Exceeded) {
        _ = reason.compareExchange(expected: 0, desired: limit.rawValue, ordering: .relaxed)
    }
}

extension Budget.Exceeded: CustomStringConvertible {
    /// Completes "the request ..." or "the reconcile ...".
    public var description: String {
        switch self {
        case .steps: "exceeds the limit of \(Budget.stepsMax) steps of work"
        case .bytes: "exceeds the limit of \(Budget.bytesMax >> 20) MiB of derived data"
        case .depth: "exceeds the limit of \(InputLimits.depthMax) levels of nesting"
        case .cancelled: "was cancelled"
        }
    }
}
