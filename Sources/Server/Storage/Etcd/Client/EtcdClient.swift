import GRPC
public import Transport

/// A client of an etcd v3, for what Kubernetes needs of it.
public final class EtcdClient: Sendable {
    private let configuration: EtcdConfiguration
    private let connections: EtcdConnections

    /// - Parameter loops: May be shared with other clients.
    public init(_ configuration: EtcdConfiguration, loops: HTTPClientLoops) {
        (self.configuration, connections) = (configuration, EtcdConnections(configuration, loops))
    }

    // MARK: Connections

    /// Returns the number of the connection in use, and makes one if there is none. Later ones have higher numbers.
    public func connect() async throws(EtcdError) -> Int { try await connections.connection().number }

    /// No response so far has come over a connection with a higher number.
    public var newestConnection: Int { connections.newestNumber }

    /// Ends the watch of a connection, and moves on to the next member. Does nothing if another connection is in use.
    public func retire(connection number: Int) async {
        if let connection = connections.inUse(number) { await connections.retire(connection, changesMember: true) }
    }

    /// How often a request may have to be sent until a member with a valid token executes it.
    public var sendsMax: Int { 1 + configuration.endpoints.count + Self.loginsMax }

    private func connection(_ number: Int?) async throws(EtcdError) -> EtcdConnection {
        guard let number else { return try await connections.connection() }
        guard let connection = connections.inUse(number) else { throw .unavailable("the connection was replaced") }
        return connection
    }

    // MARK: Reading

    /// Returns up to `limit` entries of a range.
    ///
    /// - Parameters:
    ///   - revision: 0 for the newest, with everything that was acknowledged before the call.
    ///   - number: The only connection to use.
    public func page(
        of range: EtcdRange, at revision: Int64 = 0, limit: Int = 0, isCount: Bool = false,
        onConnection number: Int? = nil
    ) async throws(EtcdError) -> EtcdPage {
        let request = EtcdPage.request(range, at: revision, limit: limit, isCount: isCount)
        let response = try await call("KV/Range", request, isRepeatable: true, onConnection: number)
        return try decoded { try EtcdPage(FieldReader(response)) }
    }

    /// Returns the revision of the newest write. Every write that was acknowledged before the call is included.
    ///
    /// - Parameter key: Any key that the user may read.
    public func newestRevision(probing key: [UInt8]) async throws(EtcdError) -> Int64 {
        try await page(of: .key(key), limit: 1, isCount: true).revision
    }

    // MARK: Writing

    /// Executes a transaction at most once.
    ///
    /// - Parameter number: The only connection to use. After ``EtcdError/unavailable(_:)`` and
    ///   ``EtcdError/tokenRejected(_:)``, it is retired, and the caller may try a later one.
    /// - Throws: ``EtcdError/outcomeUnknown(_:)`` if it may have been executed.
    public func execute(
        _ transaction: EtcdTransaction, onConnection number: Int? = nil
    ) async throws(EtcdError) -> EtcdTransactionResult {
        let response = try await call("KV/Txn", transaction.message, onConnection: number)
        do { return try EtcdTransactionResult(response) } catch { throw .outcomeUnknown("an invalid answer: \(error)") }
    }

    /// Gives up history before a revision.
    public func compact(at revision: Int64) async throws(EtcdError) {
        var request = FieldWriter()
        request.add(1, UInt64(bitPattern: revision))
        _ = try await call("KV/Compact", request.bytes)
    }

    /// Returns a lease that ends after this time.
    public func grantLease(seconds: Int) async throws(EtcdError) -> Int64 {
        var request = FieldWriter()
        request.add(1, UInt64(seconds))
        let response = try await call("Lease/LeaseGrant", request.bytes, isRepeatable: true)
        return try decoded {
            var (reader, lease) = (FieldReader(response), Int64(0))
            while let field = try reader.next() {
                if field.number == 2 { lease = Int64(bitPattern: try reader.number(field)) }
            }
            return lease
        }
    }

    // MARK: Following

    /// Calls `receive` with the changes of a range from a revision on, until it returns false or the watch ends.
    ///
    /// - Parameter number: Of the connection, from ``connect()``. The watch fails if another one is in use.
    /// - Throws: ``EtcdError/compacted`` if the revision is too old; why the watch has ended.
    public func watch(
        _ range: EtcdRange, from revision: Int64, onConnection number: Int,
        receive: (EtcdChanges) async -> Bool
    ) async throws(EtcdError) {
        let connection = try await connection(number)
        var end: Result<Void, EtcdError>?
        do throws(GRPCStatus) {
            // A member that has lost its leader ends the watch, so that another one is asked.
            var metadata = connection.metadata
            metadata.add("hasleader", "true")
            let call = try await connection.client.begin("/etcdserverpb.Watch/Watch", metadata: metadata)
            await connection.add(watch: call)
            try await call.send(EtcdChanges.creation(range, from: revision))
            try await call.forEachMessage { message in
                guard end == nil else { return }
                do throws(EtcdError) {
                    let changes = try decoded { try EtcdChanges(message) }
                    if changes.compactRevision > 0 { throw .compacted }
                    if let reason = changes.end {
                        let status = GRPCStatus(.unavailable, reason.isEmpty ? "the watch was cancelled" : reason)
                        throw EtcdError(status, wasSent: false)
                    }
                    if await !receive(changes) { end = .success(()) }
                } catch { end = .failure(error) }
                if end != nil { await call.cancel() }
            }
        } catch { end = end ?? .failure(EtcdError(error, wasSent: false)) }
        guard case .failure(let failure) = end ?? .failure(.unavailable("etcd has ended the watch")) else { return }
        if failure != .compacted { await connections.retire(connection, changesMember: !failure.isAboutToken) }
        throw failure
    }

    /// Asks the watch of a connection for a response with ``EtcdChanges/progress``. etcd may ignore the request.
    public func requestProgress(onConnection number: Int) async {
        guard let watch = connections.inUse(number)?.watch else { return }
        do throws(GRPCStatus) { try await watch.send(EtcdChanges.progressRequest) } catch {}  // The watch fails too.
    }

    /// Returns the version of a connection's member; nil if it does not tell, as to a user without that permission.
    public func version(onConnection number: Int) async -> EtcdVersion? {
        guard let connection = connections.inUse(number) else { return nil }
        // Unlike with other calls, a failure is no reason to give up the connection.
        do {
            var reader = FieldReader(
                try await connection.client.call(
                    "/etcdserverpb.Maintenance/Status", [], metadata: connection.metadata,
                    timeout: configuration.requestTimeout))
            while let field = try reader.next() {
                if field.number == 2 { return EtcdVersion(try reader.text(field)) }
            }
            return nil
        } catch { return nil }
    }

    // MARK: Calls

    /// Logins that one call may need. etcd's users can change again between a login and the call.
    private static let loginsMax = 3

    /// Makes a call. Repeats it with a new token, or at each of the other members, if etcd has not executed it.
    ///
    /// - Parameter isRepeatable: Whether it is repeated even if etcd may have executed it.
    private func call(
        _ method: String, _ request: [UInt8], isRepeatable: Bool = false, onConnection number: Int? = nil
    ) async throws(EtcdError) -> [UInt8] {
        var membersLeft = configuration.endpoints.count
        var loginsLeft = configuration.login == nil ? 0 : Self.loginsMax
        while true {
            let connection = try await connection(number)
            let failure: EtcdError
            do throws(GRPCStatus) {
                return try await connection.client.call(
                    "/etcdserverpb.\(method)", request, metadata: connection.metadata,
                    timeout: configuration.requestTimeout)
            } catch { failure = EtcdError(error, wasSent: true) }
            switch failure {
            case .tokenRejected where loginsLeft > 0 || number != nil:
                // Each connection logs in.
                await connections.retire(connection, changesMember: false)
                loginsLeft -= 1
            case .unavailable:
                await connections.retire(connection, changesMember: true)
                membersLeft -= 1
            case .outcomeUnknown:
                await connections.drop(connection)
                guard isRepeatable else { throw failure }
                membersLeft -= 1
            default: throw failure
            }
            guard number == nil, membersLeft >= 0 else { throw failure }
        }
    }

    private func decoded<Value>(_ body: () throws -> Value) throws(EtcdError) -> Value {
        do { return try body() } catch { throw .other("an invalid answer: \(error)") }
    }
}

extension EtcdError {
    fileprivate var isAboutToken: Bool { if case .tokenRejected = self { true } else { false } }
}
