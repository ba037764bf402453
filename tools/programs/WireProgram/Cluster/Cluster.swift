import GRPC
import KubeClient
import Manifests
import Transport
import Wire

/// A response with an error.
struct Rejection: Error, CustomStringConvertible {
    let code: Int
    let description: String
}

/// The connection to an API server, which is Martlet's or any other.
struct Cluster: Sendable {
    struct Response: Sendable {
        let status: Int
        let headers: HTTPHeaders
        let body: [UInt8]

        var isSuccess: Bool { (200..<300).contains(status) }

        /// The message of a failure. Proxies respond with plain text instead of a Status.
        var message: String {
            if let message = body.jsonObject?.text("message"), !message.isEmpty { return message }
            let text = String(decoding: body.prefix(200).prefix { $0 >= UInt8(ascii: " ") }, as: UTF8.self)
            return "HTTP \(status)\(text.isEmpty ? "" : ": \(text)")"
        }

        var retryAfterSeconds: Int { headers["retry-after"].flatMap { Int($0) } ?? (status == 429 ? 1 : 0) }
    }

    let kubeconfig: Kubeconfig
    let hasBulkService: Bool
    private let connection: ClusterConnection

    static let userAgent = "martlet-wire"
    private static let responseBytesMax = 1 << 30
    private static let attemptsMax = 10

    /// Runs `body` with a connection. A ``Rejection`` that it throws becomes a ``Failure``.
    static func connect(to kubeconfig: Kubeconfig, _ body: (Cluster) async throws -> Void) async throws {
        let hasBulkService: Bool = try await hasBulkService(kubeconfig)
        let connection: ClusterConnection
        do { connection = try ClusterConnection(kubeconfig, userAgent: userAgent) } catch {
            throw Failure(.usage, "--kubeconfig: \(error)")
        }
        do {
            try await body(Cluster(kubeconfig: kubeconfig, hasBulkService: hasBulkService, connection: connection))
        } catch {
            await connection.shutdown()
            throw error is Rejection ? Failure(.unavailable, "\(kubeconfig.authority): \(error)") : error
        }
        await connection.shutdown()
    }

    /// Asks for no objects. If the server cannot be reached, the first request over HTTP says so.
    private static func hasBulkService(_ kubeconfig: Kubeconfig) async throws -> Bool {
        let call: GRPCClientCall
        do { call = try await GRPCClientCall.begin("Read", kubeconfig: kubeconfig) } catch is Failure { return false }
        await call.finish(with: [])
        var code = GRPCStatus.Code.ok
        do throws(GRPCStatus) { try await call.forEachMessage { _ in } } catch { code = error.code }
        await call.shutdown()
        return ![.unavailable, .unimplemented, .unknown].contains(code)
    }

    func send(_ method: String, _ target: String, body: [UInt8] = [], contentType: String? = nil) async throws
        -> Response
    {
        var request = HTTPClientRequest(HTTPMethod(method), target, headers: ["accept": "application/json"], body: body)
        if let contentType { request.headers.add("content-type", contentType) }
        do {
            let response: HTTPClientResponse = try await connection.send(request)
            return Response(
                status: response.status, headers: response.headers,
                body: try await response.body.collect(upTo: Self.responseBytesMax))
        } catch { throw Failure(.unavailable, "\(kubeconfig.authority): \(error)") }
    }

    /// Returns the body of a GET, which is repeated while the server is busy.
    ///
    /// - Throws: ``Rejection``, ``Failure``.
    func get(_ target: String) async throws -> [UInt8] {
        var response = try await send("GET", target)
        for _ in 1..<Self.attemptsMax where response.status == 429 {
            try await Task.sleep(for: .seconds(1))
            response = try await send("GET", target)
        }
        guard response.isSuccess else { throw Rejection(code: response.status, description: response.message) }
        return response.body
    }

    func object(at target: String) async throws -> ValueMap {
        guard let object = try await get(target).jsonObject else { throw unreadable(target) }
        return object
    }

    func unreadable(_ what: String) -> Failure {
        Failure(.unavailable, "\(kubeconfig.authority): the response for \(what) is not what an API server sends")
    }
}

extension [UInt8] {
    /// Nil if the bytes are not a JSON object.
    var jsonObject: ValueMap? {
        do { return if case .map(let object) = try Value(json: self) { object } else { nil } } catch { return nil }
    }
}
