public import APIErrors

/// Carries the requests of a ``RESTClient`` to an API server, with the client's credentials.
public protocol RESTTransport: Sendable {
    /// Returns when the head of the response has arrived.
    func send(_ request: RESTRequest) async throws(APIError) -> RESTResponse

    /// Tells the user of an object that is left out.
    func warn(_ text: String)
}

public struct RESTRequest: Sendable {
    public var method: String
    /// Path and query, escaped.
    public var target: String
    public var accept: String
    /// Empty if there is no body.
    public var contentType: String = ""
    public var body: [UInt8] = []
    /// Until the end of the response. Longer than an API server takes to report its own timeout.
    public var timeout: Duration = .seconds(70)

    public init(method: String, target: String, accept: String = "application/json") {
        self.method = method
        self.target = target
        self.accept = accept
    }
}

public struct RESTResponse: Sendable {
    public let status: Int
    public let contentType: String
    public let body: any RESTBody
    /// Nil unless `Retry-After` has a number.
    public var retryAfterSeconds: Int?
    /// The values of `Warning`.
    public var warningHeaders: [String] = []

    public init(status: Int, contentType: String, body: any RESTBody) {
        self.status = status
        self.contentType = contentType
        self.body = body
    }

    /// Returns the whole body.
    func bytes(upTo bytesMax: Int) async throws(APIError) -> [UInt8] {
        var bytes: [UInt8] = []
        while let part = try await body.next() {
            if bytes.isEmpty { bytes = part } else { bytes += part }
            guard bytes.count <= bytesMax else { throw .noResponse("a response of more than \(bytesMax) bytes") }
        }
        return bytes
    }
}

/// The body of a response. Releasing it ends the request.
public protocol RESTBody: Sendable {
    /// Returns the next bytes; nil at the end.
    func next() async throws(APIError) -> [UInt8]?
}
