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

    // MARK: Reading

    /// Returns up to `limit` entries of a range.
    ///
    /// - Parameter revision: 0 for the newest, with everything that was acknowledged before the call.
    public func page(
        of range: EtcdRange, at revision: Int64 = 0, limit: Int = 0, isCount: Bool = false
    ) async throws(EtcdError) -> EtcdPage {
        let request = EtcdPage.request(range, at: revision, limit: limit, isCount: isCount)
        let response = try await repeating { () async throws(EtcdError) in
            try await self.call("KV/Range", request)
        }
        return try decoded { try EtcdPage(FieldReader(response)) }
    }

    /// Returns the revision of the newest write. Every write that was acknowledged before the call is included.
    public func newestRevision() async throws(EtcdError) -> Int64 {
        // A range without keys costs the least.
        try await page(of: .key([0]), limit: 1, isCount: true).revision
    }

    /// A read can be repeated: each endpoint gets a chance.
    private func repeating(
        _ body: () async throws(EtcdError) -> [UInt8]
    ) async throws(EtcdError) -> [UInt8] {
        for _ in configuration.endpoints {
            do throws(EtcdError) { return try await body() } catch {
                switch error {
                case .unavailable, .outcomeUnknown: continue
                default: throw error
                }
            }
        }
        return try await body()
    }

    // MARK: Writing

    /// Executes a transaction once.
    ///
    /// - Throws: ``EtcdError/outcomeUnknown(_:)`` if it may have been executed.
    public func execute(_ transaction: EtcdTransaction) async throws(EtcdError) -> EtcdTransactionResult {
        let response = try await call("KV/Txn", transaction.message)
        return try decoded { try EtcdTransactionResult(response) }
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
        let response = try await call("Lease/LeaseGrant", request.bytes)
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
    /// - Parameter started: Called when the watch exists, with what ends it.
    /// - Throws: ``EtcdError/compacted`` if the revision is too old; why the watch has ended.
    public func watch(
        _ range: EtcdRange, from revision: Int64,
        started: (_ end: @escaping @Sendable () async -> Void) -> Void = { _ in },
        receive: (EtcdChanges) async -> Bool
    ) async throws(EtcdError) {
        let connection = try await connections.connection()
        var failure: EtcdError?
        do throws(GRPCStatus) {
            // A member that has lost its leader ends the watch, so that another one is asked.
            var metadata = connection.metadata
            metadata.add("hasleader", "true")
            let call = try await connection.client.begin("/etcdserverpb.Watch/Watch", metadata: metadata)
            try await call.send(EtcdChanges.creation(range, from: revision))
            try await call.forEachMessage { message in
                guard failure == nil else { return }
                do throws(EtcdError) {
                    let changes = try decoded { try EtcdChanges(message) }
                    if changes.isCreated { started { await call.cancel() } }
                    if changes.compactRevision > 0 { throw .compacted }
                    if let end = changes.end { throw .unavailable(end.isEmpty ? "the watch was cancelled" : end) }
                    if await !receive(changes) { throw .unavailable("the watch is not needed any more") }
                } catch {
                    failure = error
                    await call.cancel()
                }
            }
        } catch {
            if failure == .compacted { throw .compacted }
            await connections.drop(connection)
            throw failure ?? EtcdError(error, wasSent: false)
        }
    }

    // MARK: Calls

    private func call(_ method: String, _ request: [UInt8]) async throws(EtcdError) -> [UInt8] {
        let connection = try await connections.connection()
        do throws(GRPCStatus) {
            return try await connection.client.call(
                "/etcdserverpb.\(method)", request, metadata: connection.metadata,
                timeout: configuration.requestTimeout)
        } catch {
            let failure = EtcdError(error, wasSent: true)
            switch failure {
            case .unavailable, .outcomeUnknown, .refused:
                // Another member may answer, and a token that has expired is replaced with the connection.
                await connections.drop(connection)
            default: break
            }
            throw failure
        }
    }

    private func decoded<Value>(_ body: () throws -> Value) throws(EtcdError) -> Value {
        do { return try body() } catch { throw .other("an invalid answer: \(error)") }
    }
}
