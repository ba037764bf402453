import APIErrors
import Authentication
import Authorization
import Registry
import Threads

/// A user's share of the threads for long requests. It must outlive its tasks.
package typealias UserThreads = any TaskExecutor & Pausable

/// An authenticated call of the bulk service. Its memory and its threads are its user's, as those of HTTP requests are.
package struct CallAccount: Sendable {
    /// For the operations of the call.
    package let sender: RequestSender
    fileprivate let caller: UserInfo
    fileprivate let server: APIServer

    package var user: UserAccount { UserAccount(caller) }
    package var isAnonymous: Bool { caller.name == UserInfo.Name.anonymous }

    /// Returns nil if the server has no such threads.
    package func makeThreads() -> UserThreads? { server.longRequests.executor(for: caller) }

    /// Waits until the user may send another message. Flow control stops the client meanwhile.
    package func wait(toReceive bytes: Int) async throws(APIError) -> UserPool.Share {
        try await wait(toTake: bytes, from: server.uploadMemory)
    }

    /// Waits until the user has read enough of its responses.
    package func wait(toSend bytes: Int) async throws(APIError) -> UserPool.Share {
        try await wait(toTake: bytes, from: server.responseMemory)
    }

    private func wait(toTake bytes: Int, from pool: UserPool) async throws(APIError) -> UserPool.Share {
        if let share = pool.take(bytes, for: user) { return share }
        if let share = await pool.wait(toTake: bytes, for: user) { return share }
        throw Task.isCancelled ? .serviceUnavailable("the server is stopping: call again") : .tooManyRequests()
    }

    package func charge(received bytes: Int) -> UserPool.Share { server.uploadMemory.charge(bytes, to: user) }

    package func charge(unsent bytes: Int) -> UserPool.Share { server.responseMemory.charge(bytes, to: user) }

    /// Whether the user is at its limit of unread responses.
    package var isAtLimit: Bool { server.responseMemory.isScarce(for: user) }

    /// Whether it is at twice that limit.
    package var isOverdrawn: Bool { server.responseMemory.isOverdrawn(user) }

    /// Runs work on the user's threads. It holds one only while it is not suspended.
    package func onThreads<Failure: Error>(_ work: @escaping @Sendable () async throws(Failure) -> Void)
        async throws(Failure)
    {
        try await server.longRequests.run(for: caller, work)
    }

    /// Runs work on a message on the user's threads, unless the message is short.
    package func compute<Value: Sendable, Failure: Error>(
        on bytes: Int, _ work: @escaping @Sendable () throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        guard bytes >= LongRequests.bytesMin else { return try work() }
        return try await server.longRequests.run(for: caller) { () async throws(Failure) in try work() }
    }
}

extension APIServer {
    /// Authenticates a call of the bulk service, or another of its batches. Only a refusal has an audit event.
    ///
    /// - Parameter head: The path and the header fields of the call.
    /// - Throws: 401; 403 if the user may not impersonate the one that it names; 429 if it has too many connections.
    package func open(call head: APIRequest) async throws(APIError) -> CallAccount {
        let sender = RequestSender(head, isAudited: true)
        var context = RequestContext(head, from: sender)
        context.opensCall = true
        let result: Result<Void, APIError> = await process(&context) { _ in .other { _ in } }
        if case .failure(let error) = result {
            await context.audit?.answer(.failure(error))
            throw error
        }
        context.audit?.discard()
        return CallAccount(
            sender: RequestSender(ofOperationsBy: context.user, as: sender, userAgent: sender.userAgent),
            caller: context.caller, server: self)
    }
}
