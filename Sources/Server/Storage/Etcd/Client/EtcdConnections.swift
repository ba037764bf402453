import GRPC
import Synchronization
import Transport

/// A connection to one member, and the name under which it knows the client.
final class EtcdConnection: Sendable {
    let client: GRPCClient
    let metadata: HTTPHeaders
    /// Counts the client's connections, from 1.
    let number: Int
    private let state = Mutex<(watch: GRPCClientCall?, isRetired: Bool)>((nil, false))

    init(_ client: GRPCClient, token: String?, number: Int) {
        self.client = client
        self.number = number
        metadata = token.map { ["token": $0] } ?? [:]
    }

    var watch: GRPCClientCall? { state.withLock { $0.watch } }

    /// Lets a watch end when the connection is retired.
    func add(watch: GRPCClientCall) async {
        let isRetired = state.withLock { state in
            state.watch = watch
            return state.isRetired
        }
        if isRetired { await watch.cancel() }
    }

    /// Ends the watch now, and closes the connection when the other calls have had their time.
    func retire(after timeout: Duration) async {
        let watch = state.withLock { state in
            state.isRetired = true
            return state.watch
        }
        await watch?.cancel()
        Task { [client] in
            do { try await Task.sleep(for: timeout) } catch {}  // Nobody cancels this task.
            await client.close()
        }
    }
}

/// Keeps a connection to one of the members, and moves on to the next one after a failure.
actor EtcdConnections {
    private let configuration: EtcdConfiguration
    private let loops: HTTPClientLoops
    /// The endpoint to ask first.
    nonisolated private let next: Mutex<Int>
    nonisolated private let count = Atomic<Int>(0)
    private var connecting: Task<Result<EtcdConnection, EtcdError>, Never>?
    /// In use, if there is one.
    nonisolated private let current = Mutex<EtcdConnection?>(nil)

    private static let messageBytesMax = Int(Int32.max)

    init(_ configuration: EtcdConfiguration, _ loops: HTTPClientLoops) {
        (self.configuration, self.loops) = (configuration, loops)
        // Members share the load of many clients.
        next = Mutex(.random(in: configuration.endpoints.indices))
    }

    /// Returns the connection in use, or makes one.
    ///
    /// - Throws: ``EtcdError/unavailable(_:)``, ``EtcdError/refused(_:)``.
    nonisolated func connection() async throws(EtcdError) -> EtcdConnection {
        if let connection = current.withLock({ $0 }) { return connection }
        return try await connected().get()
    }

    /// Returns the connection in use if it has this number.
    nonisolated func inUse(_ number: Int) -> EtcdConnection? { current.withLock { $0?.number == number ? $0 : nil } }

    /// The number of the newest connection; 0 before the first one.
    nonisolated var newestNumber: Int { count.load(ordering: .acquiring) }

    /// The connection has failed, or its member does not answer. Its calls fail.
    nonisolated func drop(_ connection: EtcdConnection) async {
        release(connection, changesMember: true)
        await connection.client.close()
    }

    /// The connection is of no use for new calls. Those in flight can finish.
    ///
    /// - Parameter changesMember: Whether the next connection is made to another member.
    nonisolated func retire(_ connection: EtcdConnection, changesMember: Bool) async {
        guard release(connection, changesMember: changesMember) else { return }
        await connection.retire(after: configuration.requestTimeout)
    }

    /// Returns whether the connection was the one in use.
    @discardableResult
    nonisolated private func release(_ connection: EtcdConnection, changesMember: Bool) -> Bool {
        current.withLock { current in
            guard current === connection else { return false }
            // Before others see that there is no connection.
            if changesMember { moveOn() }
            current = nil
            return true
        }
    }

    nonisolated private func moveOn() { next.withLock { $0 = ($0 + 1) % configuration.endpoints.count } }

    private func connected() async -> Result<EtcdConnection, EtcdError> {
        if let connection = current.withLock({ $0 }) { return .success(connection) }
        if let connecting { return await connecting.value }
        let task = Task {
            defer { connecting = nil }
            return await connect()
        }
        connecting = task
        return await task.value
    }

    /// Asks each endpoint once.
    private func connect() async -> Result<EtcdConnection, EtcdError> {
        var problems: [String] = []
        for _ in configuration.endpoints {
            let endpoint = configuration.endpoints[next.withLock { $0 }]
            do throws(EtcdError) {
                let connection = try await connect(to: endpoint)
                current.withLock { $0 = connection }
                return .success(connection)
            } catch {
                if case .refused = error { return .failure(error) }
                problems.append("\(endpoint): \(error)")
                moveOn()
            }
        }
        return .failure(.unavailable(problems.joined(separator: "; ")))
    }

    private func connect(to endpoint: EtcdEndpoint) async throws(EtcdError) -> EtcdConnection {
        let client: GRPCClient
        do throws(GRPCStatus) {
            var tls: ClientTLSConfiguration?
            do throws(HTTPClientError) { if endpoint.isSecure { tls = try configuration.tls() } } catch {
                throw GRPCStatus(.unavailable, "\(error)")
            }
            var address = HTTPClientConfiguration(host: endpoint.host, port: endpoint.port, tls: tls)
            address.socketPath = endpoint.socketPath
            address.connectTimeout = configuration.requestTimeout
            client = try await GRPCClient(
                address, loops: loops, userAgent: "martlet", messageBytesMax: Self.messageBytesMax)
        } catch { throw EtcdError(error, wasSent: false) }
        guard let login = configuration.login else { return numbered(client, token: nil) }
        var request = FieldWriter()
        request.add(1, login.user)
        request.add(2, login.password)
        do throws(GRPCStatus) {
            let response = try await client.call(
                "/etcdserverpb.Auth/Authenticate", request.bytes, timeout: configuration.requestTimeout)
            return numbered(client, token: try Self.token(in: response))
        } catch {
            if error.message.contains("authentication is not enabled") { return numbered(client, token: nil) }
            await client.close()
            throw EtcdError(error, wasSent: false)
        }
    }

    private func numbered(_ client: GRPCClient, token: String?) -> EtcdConnection {
        EtcdConnection(client, token: token, number: count.add(1, ordering: .releasing).newValue)
    }

    private static func token(in response: [UInt8]) throws(GRPCStatus) -> String {
        var (reader, token) = (FieldReader(response), "")
        do throws(FieldReader.Failure) {
            while let field = try reader.next() { if field.number == 2 { token = try reader.text(field) } }
        } catch { throw GRPCStatus(.internalError, "\(error)") }
        return token
    }
}
