/// A request's body, which may still be arriving.
public struct RequestBody: Sendable {
    enum Source: Sendable {
        case bytes([UInt8])
        case incoming(IncomingBody)
    }

    /// Gets the most bytes that the body may have. Returns an object to hold until the body has ended, or nil to stop
    /// waiting with ``RequestBodyError/tooSlow``.
    public typealias SlowHandler = @Sendable (Int) -> (any Sendable)?

    let source: Source

    public static let empty = RequestBody([])

    /// Creates a body that is already complete.
    public init(_ bytes: [UInt8]) {
        source = .bytes(bytes)
    }

    init(incoming: IncomingBody) {
        source = .incoming(incoming)
    }

    /// The length that the client has announced; nil if it has not.
    public var count: Int? {
        switch source {
        case .bytes(let bytes): bytes.count
        case .incoming(let incoming): incoming.bytesAnnounced
        }
    }

    /// Returns the whole body.
    ///
    /// - Parameter whenSlow: Called if the body is not complete after ``ServerLimits/slowClientDelay``.
    /// - Throws: ``RequestBodyError/tooLarge(bytesMax:)`` as soon as more than `bytesMax` bytes are announced
    ///   or received.
    public func collect(upTo bytesMax: Int, whenSlow: SlowHandler? = nil) async throws(RequestBodyError) -> [UInt8] {
        switch source {
        case .bytes(let bytes):
            guard bytes.count <= bytesMax else { throw .tooLarge(bytesMax: bytesMax) }
            return bytes
        case .incoming(let incoming):
            return try await incoming.collect(upTo: bytesMax, whenSlow: whenSlow)
        }
    }

    /// Returns the body in chunks, as they arrive. Flow control stops the client while chunks are not read. A
    /// body can be read once, by this method or by ``collect(upTo:whenSlow:)``.
    public func chunks() -> Chunks { Chunks(source: source) }

    public struct Chunks: Sendable {
        let source: Source
        private var isTaken = false

        init(source: Source) { self.source = source }

        /// Returns the bytes received since the last call, and waits if there are none; nil at the end.
        ///
        /// - Throws: ``RequestBodyError/disconnected``, also if the task is cancelled while it waits.
        public mutating func next() async throws(RequestBodyError) -> [UInt8]? {
            switch source {
            case .incoming(let incoming):
                return try await incoming.next()
            case .bytes(let bytes):
                defer { isTaken = true }
                return isTaken || bytes.isEmpty ? nil : bytes
            }
        }
    }
}

public enum RequestBodyError: Error, Equatable, CustomStringConvertible {
    /// 413.
    case tooLarge(bytesMax: Int)
    /// The client disconnected, reset the stream or sent invalid framing before the end.
    case disconnected
    case tooSlow

    public var description: String {
        switch self {
        case .tooLarge(let bytesMax): "more than \(bytesMax) bytes"
        case .disconnected: "the connection ended early"
        case .tooSlow: "the body arrives too slowly"
        }
    }
}
