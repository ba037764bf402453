public import APIErrors
public import Authentication
import Registry

/// A request without sockets, HTTP version or streams.
public struct APIRequest: Sendable {
    /// `GET`, `POST`, ...
    public var method: String
    /// As sent, percent-encoded, without the query.
    public var path: Substring
    /// As sent, without the question mark.
    public var query: Substring
    public var headers: any RequestHeaders
    /// The client's credentials, not yet authenticated.
    public var credentials: Credentials
    /// The client's address and port, `127.0.0.1:50000` or `[::1]:50000`; empty if they are not known.
    public var remoteAddress = ""
    /// The number of writes that its connection has in flight, if it is one itself.
    public var concurrentWrites: Int = 0
    /// Nil if the request has no socket.
    package var connection: ConnectionShare?
    /// What follows the head, for requests that are passed on to another server; nil if nothing does.
    public var stream: @Sendable () -> ClientStream? = { nil }
    /// Returns the whole body, or throws why there is none. Called only if the operation reads a body.
    public var body: @Sendable () async throws(APIError) -> [UInt8]
    /// Replaces ``body`` once the request has seats, if the body may still be arriving.
    package var upload: Upload?

    public init(
        method: String, target: String, headers: any RequestHeaders, credentials: Credentials,
        body: @escaping @Sendable () async throws(APIError) -> [UInt8]
    ) {
        self.method = method
        let mark = target.utf8.firstIndex(of: UInt8(ascii: "?"))
        path = target[..<(mark ?? target.endIndex)]
        query = mark.map { target[target.utf8.index(after: $0)...] } ?? ""
        self.headers = headers
        self.credentials = credentials
        self.body = body
    }

    func header(_ name: String) -> String { headers.joined(name) }
}

/// A body that may still be arriving.
package struct Upload: Sendable {
    /// What can arrive before it is read.
    let unreadBytes: Int
    let read: @Sendable (SlowUpload) async throws(APIError) -> [UInt8]

    package init(unreadBytes: Int, read: @escaping @Sendable (SlowUpload) async throws(APIError) -> [UInt8]) {
        self.unreadBytes = unreadBytes
        self.read = read
    }
}

/// The header fields of a request. Their names are in lower case.
public protocol RequestHeaders: Sendable {
    /// The values of the fields with this name, in order.
    func values(_ name: String) -> [String]
    /// The same with commas between them.
    func joined(_ name: String) -> String
    /// The fields whose names begin with `prefix`, in order.
    func fields(prefix: String) -> [(name: String, value: String)]
}

/// Header fields of a request that was not received over HTTP.
public struct HeaderFields: RequestHeaders {
    private let fields: [(name: String, value: String)]

    public init(_ fields: [(name: String, value: String)] = []) { self.fields = fields }

    public func values(_ name: String) -> [String] { fields.filter { $0.name == name }.map(\.value) }

    public func joined(_ name: String) -> String { values(name).joined(separator: ",") }

    public func fields(prefix: String) -> [(name: String, value: String)] {
        fields.filter { $0.name.hasPrefix(prefix) }
    }
}

/// A response to a client.
public struct APIResponse: Sendable {
    public enum Body: Sendable {
        case bytes([UInt8])
        /// Written in parts as they are produced.
        case stream(@Sendable (any BodyWriter) async throws -> Void)
        /// Read by the transport when events are available.
        case watch(WatchFeed)
    }

    public var status: Int
    public var contentType: String
    /// Headers in addition to Content-Type.
    public var headers: [(name: String, value: String)] = []
    public var body: Body
    /// Whether the body may be compressed. Watches are not, since compression would delay their events.
    public var isCompressible = true
    /// Whether the body may last as long as the client likes.
    public var isLongRunning = false
    /// Whether the client is not authenticated. Its HTTP/2 connection then ends with the response, since requests over it
    /// cost the server more than the client.
    public var isForUnauthenticated = false
    /// Whether the connection ends with the response, over any version of HTTP. A load balancer can then choose another
    /// member.
    public var closesConnection: Bool = false
    /// Whether another server wrote the body, which is passed on unchanged.
    public var isForwarded = false
    /// To release when the client has received the body. Nil for a small one.
    package internal(set) var delivery: ResponseDelivery?

    public init(
        status: Int, contentType: String, headers: [(name: String, value: String)] = [], body: Body
    ) {
        self.status = status
        self.contentType = contentType
        self.headers = headers
        self.body = body
    }
}

/// Receives the body of a response in parts.
public protocol BodyWriter: Sendable {
    /// Sends `bytes`, and returns when the client can receive more.
    func write(_ bytes: [UInt8]) async throws
}
