import GRPC
import Synchronization
import Transport

/// A connection to one member, and the name under which it knows the client.
struct EtcdConnection: Sendable {
    let client: GRPCClient
    let metadata: HTTPHeaders
}

/// Keeps a connection to one of the members, and moves on to the next one after a failure.
actor EtcdConnections {
    private let configuration: EtcdConfiguration
    private let loops: HTTPClientLoops
    /// The endpoint to ask first.
    private var next: Int
    private var connecting: Task<Result<EtcdConnection, EtcdError>, Never>?
    /// In use, if there is one.
    nonisolated private let current = Mutex<EtcdConnection?>(nil)

    private static let messageBytesMax = Int(Int32.max)

    init(_ configuration: EtcdConfiguration, _ loops: HTTPClientLoops) {
        (self.configuration, self.loops) = (configuration, loops)
        // Members share the load of many clients.
        next = .random(in: configuration.endpoints.indices)
    }

    /// Returns the connection in use, or makes one.
    ///
    /// - Throws: ``EtcdError/unavailable(_:)``, ``EtcdError/refused(_:)``.
    nonisolated func connection() async throws(EtcdError) -> EtcdConnection {
        if let connection = current.withLock({ $0 }) { return connection }
        return try await connected().get()
    }

    /// The connection has failed, or its member cannot do what was asked.
    nonisolated func drop(_ connection: EtcdConnection) async {
        let isCurrent = current.withLock { current in
            guard current?.client === connection.client else { return false }
            current = nil
            return true
        }
        if isCurrent { await moveOn() }
        await connection.client.close()
    }

    private func moveOn() { next = (next + 1) % configuration.endpoints.count }

    private func connected() async -> Result<EtcdConnection, EtcdError> {
        if let connection = current.withLock({ $0 }) { return .success(connection) }
        if let connecting { return await connecting.value }
        let task = Task { await connect() }
        connecting = task
        defer { connecting = nil }
        return await task.value
    }

    /// Asks each endpoint once.
    private func connect() async -> Result<EtcdConnection, EtcdError> {
        var problems: [String] = []
        for _ in configuration.endpoints {
            let endpoint = configuration.endpoints[next]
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
            address.connectTimeout = configuration.requestTimeout
            client = try await GRPCClient(
                address, loops: loops, userAgent: "martlet", messageBytesMax: Self.messageBytesMax)
        } catch { throw EtcdError(error, wasSent: false) }
        guard let login = configuration.login else { return EtcdConnection(client: client, metadata: [:]) }
        var request = FieldWriter()
        request.add(1, login.user)
        request.add(2, login.password)
        do throws(GRPCStatus) {
            let response = try await client.call(
                "/etcdserverpb.Auth/Authenticate", request.bytes, timeout: configuration.requestTimeout)
            return EtcdConnection(client: client, metadata: ["token": try Self.token(in: response)])
        } catch {
            await client.close()
            throw EtcdError(error, wasSent: false)
        }
    }

    private static func token(in response: [UInt8]) throws(GRPCStatus) -> String {
        var (reader, token) = (FieldReader(response), "")
        do throws(FieldReader.Failure) {
            while let field = try reader.next() { if field.number == 2 { token = try reader.text(field) } }
        } catch { throw GRPCStatus(.internalError, "\(error)") }
        return token
    }
}
