import APIErrors
import Authentication
import Authorization
import Registry
public import Threads
import Wire

/// Executes what a client can make long on threads of its own. The threads of connections serve many clients each, who
/// would all wait.
public struct LongRequests: Sendable {
    private let shares: (common: ThreadShares, ofAdministrators: ThreadShares)?

    /// Executes everything where it is called.
    public init() { shares = nil }

    /// One user can keep all cores busy. There are more threads, so that the system lets the work of others run beside.
    ///
    /// - Parameter makePool: Gets the number of threads.
    public init(cores: Int, makePool: (Int) -> any ThreadPool) {
        let userMax: Int = max(4, cores)
        func limits(totalMax: Int) -> UserLedger.Limits {
            UserLedger.Limits(
                userMax: userMax, tenantMax: userMax * 3 / 2, scarceFrom: 2 * userMax, guaranteed: 1, totalMax: totalMax
            )
        }
        let pool: any ThreadPool = makePool(6 * userMax)
        shares = (ThreadShares(pool, limits(totalMax: 4 * userMax)), ThreadShares(pool, limits(totalMax: 2 * userMax)))
    }

    /// The size of an object or body from which on its processing may take long. A change of threads costs as much as
    /// reading 1 KB.
    static let bytesMin = 32 * 1024
    /// From this number of writes on one connection, they use these threads too. client-go opens only one connection.
    static let concurrentWritesMin: Int = 4

    /// Returns the user's share of the threads; nil if there are none. It must outlive its tasks.
    func executor(for user: UserInfo) -> ThreadShares.Executor? {
        shares.map {
            ThreadShares.Executor(UserAccount(user).isExempt ? $0.ofAdministrators : $0.common, user: user.name)
        }
    }

    /// Executes `work` on the threads for long requests, and returns to the caller's thread.
    ///
    /// - Parameter slot: Paused, like the thread, while `work` waits for another service.
    func run<Success: Sendable, Failure: Error>(
        for user: UserInfo, holding slot: (any RequestSlot)? = nil,
        _ work: @escaping @Sendable () async throws(Failure) -> Success
    ) async throws(Failure) -> Success {
        let threads: ThreadShares.Executor? = executor(for: user)
        defer { extendLifetime(threads) }
        let held: @Sendable () async -> Result<Success, Failure> = {
            await HeldResources.holding(seats: slot, threads: threads) {
                do throws(Failure) { return .success(try await work()) } catch { return .failure(error) }
            }
        }
        guard let threads else { return try await held().get() }
        // A new task begins on the threads that it prefers. An asynchronous function of this module would continue where
        // it is called, whatever the current task prefers.
        let result = await withTaskGroup(of: Result<Success, Failure>.self) { group in
            group.addTask(executorPreference: threads) { await held() }
            return await group.next()
        }
        guard let result else { preconditionFailure("the group has a task") }
        return try result.get()
    }
}

extension Registry {
    /// Whether a client can make an operation long: by its body, the stored object, the length of a list, or by schemas
    /// and expressions of its own.
    func mayTakeLong(_ operation: Operation) -> Bool {
        if mayWait(operation) { return true }
        switch operation.verb {
        case .get, .watch: return false
        case .list, .deletecollection: return true
        case .create, .update, .patch, .delete: break
        }
        if operation.type.isCustom || mayEvaluateExpressions(operation) { return true }
        if case .encoded(let body, _) = operation.body, body.count >= LongRequests.bytesMin { return true }
        if operation.mayExpand { return true }
        guard let name = operation.name else { return false }
        let stored = Conversion(of: operation.type)?.stored(operation) ?? operation
        // An error is reported by the operation itself.
        let current = try? storage.get(key(stored, name: name))
        return (current?.valueBytes ?? 0) >= LongRequests.bytesMin
    }
}

extension Operation {
    /// Kinds with expressions, schemas or rules that are combined.
    private static let expandingGroups: Set<String> = [
        "admissionregistration.k8s.io", "apiextensions.k8s.io", "rbac.authorization.k8s.io", "resource.k8s.io",
    ]

    /// Whether a short body can use a whole ``Budget``.
    fileprivate var mayExpand: Bool {
        if write.patch == .json || Self.expandingGroups.contains(type.group) { return true }
        // A YAML alias.
        guard case .encoded(let body, let mediaType) = body, mediaType.hasSuffix("yaml") else { return false }
        return body.contains(UInt8(ascii: "*"))
    }
}

extension Outcome {
    /// Whether encoding the response may take long.
    var isLong: Bool {
        switch self {
        case .object(let object, _): object.bytes.count >= LongRequests.bytesMin
        case .list: true
        case .tree, .watch: false
        }
    }
}
