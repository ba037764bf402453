/// Sends requests to webhooks. This module has no sockets; the module Webhooks implements the client.
public protocol WebhookClient: Sendable {
    /// Posts JSON and returns the response, whatever its status.
    ///
    /// - Throws: ``WebhookFailure``, after `timeout` at the latest.
    func post(_ body: [UInt8], to endpoint: WebhookEndpoint, timeout: Duration)
        async throws(WebhookFailure) -> WebhookAnswer
}

/// The address and the identity of a webhook.
public struct WebhookEndpoint: Hashable, Sendable {
    public struct Server: Hashable, Sendable {
        /// A name or an IP address, without brackets.
        public var host: String
        public var port: Int
        /// The name that its certificate must have.
        public var name: String
        /// The CAs that may sign its certificate, in PEM; empty for the system's CAs.
        public var authoritiesPEM: [UInt8]
        /// Whether it is reached through the proxy of the environment, if there is one.
        public var allowsProxy = false

        public init(host: String, port: Int, name: String, authoritiesPEM: [UInt8]) {
            self.host = host
            self.port = port
            self.name = name
            self.authoritiesPEM = authoritiesPEM
        }
    }

    public var server: Server
    /// For the Host header.
    public var authority: String
    /// Path and query.
    public var target: String
    /// The path of the kubeconfig that may have credentials for ``authority``.
    public var kubeconfig: String?

    public init(server: Server, authority: String, target: String) {
        self.server = server
        self.authority = authority
        self.target = target
    }
}

public struct WebhookAnswer: Sendable {
    /// Bytes of a response. The largest ones have the converted objects of a call, or a patch that replaces an object.
    public static let bytesMax = 64 * 1024 * 1024

    public var status: Int
    public var contentType: String
    public var body: [UInt8]
    /// The pause that the webhook asks for before the request is repeated.
    public var retryAfterSeconds: Int?

    public init(status: Int, contentType: String, body: [UInt8], retryAfterSeconds: Int? = nil) {
        self.status = status
        self.contentType = contentType
        self.body = body
        self.retryAfterSeconds = retryAfterSeconds
    }
}

/// Why a call failed, with the messages of Go's HTTP client: `connect: connection refused`.
public struct WebhookFailure: Error, Equatable, Sendable {
    public var reason: String
    /// Whether reading the response's body failed, not sending the request.
    public var isOfBody: Bool
    /// Whether the connection was lost, so that another attempt may succeed.
    public var isDisconnection: Bool = false
    /// Whether this server had no connection left, so that the webhook has not failed.
    public var isLocalLimit: Bool = false

    public init(_ reason: String, isOfBody: Bool = false) {
        self.reason = reason
        self.isOfBody = isOfBody
    }

    public static let timedOut = WebhookFailure("context deadline exceeded")
}
