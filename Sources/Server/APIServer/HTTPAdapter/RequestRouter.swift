import API
import APIClient
import APIErrors
import Authentication
import Bulk
import GRPC
import Transport
import Wire

/// Passes gRPC calls to the services, and all other requests to the API.
package struct RequestRouter: RequestHandler {
    private let api: HTTPAdapter
    private let grpc: GRPCServer

    package init(server: APIServer, frontProxies: FrontProxies, requestTimeout: Duration = .seconds(60)) throws {
        api = HTTPAdapter(server: server, frontProxies: frontProxies, requestTimeout: requestTimeout)
        grpc = try .services(of: server, frontProxies)
    }

    package func respond(to request: HTTPRequest) async -> HTTPResponse {
        guard GRPCServer.isCall(request) else { return await api.respond(to: request) }
        var response: HTTPResponse = grpc.respond(to: request)
        response.isLastOverHTTP2 = api.server.isCutOff
        return response
    }

    /// A call has the limit that its client sets.
    package func timeLimit(of request: HTTPRequest) -> Duration? {
        GRPCServer.isCall(request) ? nil : api.timeLimit(of: request)
    }

    package func timeoutResponse(to request: HTTPRequest) -> HTTPResponse { api.timeoutResponse(to: request) }
}

extension GRPCServer {
    /// Concurrent health watches and reflection calls of all clients.
    private static let callsMax = 128

    /// The services on the API's port.
    static func services(of server: APIServer, _ frontProxies: FrontProxies) throws -> GRPCServer {
        let bulk = BulkService(server: server) { APIRequest($0, frontProxies) }
        let health = GRPCService.health(of: [BulkService.name]) { server.isReady }
        let reflection = try GRPCService.reflection(of: [BulkService.descriptor])
        return GRPCServer([bulk.service, health] + reflection, callsMax: callsMax)
    }
}

extension APIRequest {
    /// The part of a call that identifies its user.
    fileprivate init(_ call: GRPCCall, _ frontProxies: FrontProxies) {
        var credentials = Credentials(call.metadata, call.connection, frontProxies)
        // A stream can outlive the certificate with which its connection began.
        if let end = credentials.certificate?.notAfterSeconds, end < SystemTime().now.seconds {
            credentials = Credentials(hasRefusedCertificate: true, authorization: credentials.authorization)
        }
        self.init(
            method: "POST", target: call.path, headers: call.metadata, credentials: credentials,
            body: { () throws(APIError) in [] })
        remoteAddress = call.connection.remoteAddress
        connection = call.connection.share
    }
}
