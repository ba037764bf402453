public import Transport

/// One call of a client: its metadata, its messages, and the way to respond.
public struct GRPCCall: Sendable {
    /// `/martlet.bulk.v1.Bulk/Write`
    public let path: String
    /// As header fields.
    public let metadata: HTTPHeaders
    public let connection: ConnectionInfo
    /// The client's messages. One reader may take them, from its own copy.
    public let messages: GRPCMessages
    let writer: any ResponseWriter
    /// Whether messages are compressed that are large enough.
    let usesGzip: Bool
    let abandonment: CallAbandonment

    /// Smaller messages are not compressed.
    private static let gzipBytesMin = 1_024

    /// Calls `handler` when the client has disconnected or its deadline has passed, but not when the server begins to
    /// stop.
    public func whenAbandoned(_ handler: @escaping @Sendable () -> Void) { abandonment.notify(handler) }

    /// Sends the response's header now, instead of with the first message.
    public func sendMetadata() async throws(GRPCStatus) {
        do throws(ResponseWriteError) { try await writer.write([]) } catch { throw .disconnected }
    }

    /// Sends a message, and returns when the client can receive more.
    ///
    /// - Throws: UNAVAILABLE if the client has disconnected.
    public func send(_ message: [UInt8]) async throws(GRPCStatus) {
        var (message, isCompressed) = (message, false)
        if usesGzip, message.count >= Self.gzipBytesMin {
            do throws(GzippedMessage.Failure) {
                (message, isCompressed) = (try GzippedMessage.compress(message), true)
            } catch { throw GRPCStatus(.resourceExhausted, "a message cannot be compressed: \(error)") }
        }
        do throws(ResponseWriteError) {
            try await writer.write(MessageSplitter.frame(message, isCompressed: isCompressed))
        } catch { throw .disconnected }
    }

    /// Returns the message of a call that has exactly one.
    public func onlyMessage() async throws(GRPCStatus) -> [UInt8] {
        var messages = messages
        let first: [UInt8]? = try await messages.next()
        return try await messages.ending(with: first)
    }
}

extension GRPCStatus {
    /// The client will not see this status if it has disconnected.
    static let disconnected = GRPCStatus(.unavailable, "the server is stopping: call again")
}

/// The messages of a client, read as they arrive. The client is stopped while nobody reads.
public struct GRPCMessages: Sendable {
    private var chunks: RequestBody.Chunks
    private var splitter: MessageSplitter
    private let messageBytesMax: Int
    private let isGzip: Bool

    init(_ body: RequestBody, isGzip: Bool, messageBytesMax: Int) {
        chunks = body.chunks()
        splitter = MessageSplitter(messageBytesMax: messageBytesMax)
        self.messageBytesMax = messageBytesMax
        self.isGzip = isGzip
    }

    /// Waits until a message begins, and returns the most bytes that it can have; nil after the last one.
    public mutating func nextSize() async throws(GRPCStatus) -> Int? {
        while true {
            if let head = try splitter.head() { return head.isCompressed ? messageBytesMax : head.length }
            guard try await receive() else { return nil }
        }
    }

    /// Returns the first message of a call that must have exactly one.
    public mutating func ending<Message>(with first: Message?) async throws(GRPCStatus) -> Message {
        guard let message = first else { throw GRPCStatus(.invalidArgument, "the call has no message") }
        guard try await nextSize() == nil else {
            throw GRPCStatus(.invalidArgument, "the call has more than one message")
        }
        return message
    }

    /// Returns the next message; nil after the last one.
    ///
    /// - Throws: RESOURCE_EXHAUSTED for a message over the limit, INTERNAL for one that is malformed, UNAVAILABLE if
    ///   the client disconnects, the server stops or the task is cancelled.
    public mutating func next() async throws(GRPCStatus) -> [UInt8]? {
        while true {
            if let frame = try splitter.next() {
                return frame.isCompressed ? try expanded(frame.bytes) : frame.bytes
            }
            guard try await receive() else { return nil }
        }
    }

    /// Returns false at the end of the body.
    private mutating func receive() async throws(GRPCStatus) -> Bool {
        let chunk: [UInt8]?
        do throws(RequestBodyError) { chunk = try await chunks.next() } catch { throw .disconnected }
        guard let chunk else {
            guard !splitter.isWithinMessage else {
                throw GRPCStatus(.internalError, "the last message is not complete")
            }
            return false
        }
        splitter.append(chunk)
        return true
    }

    private func expanded(_ bytes: [UInt8]) throws(GRPCStatus) -> [UInt8] {
        guard isGzip else {
            throw GRPCStatus(.internalError, "a message is compressed, but grpc-encoding does not say how")
        }
        do throws(GzippedMessage.Failure) {
            return try GzippedMessage.expand(bytes, upTo: messageBytesMax)
        } catch {
            switch error {
            case .tooLarge: throw .tooLarge(bytesMax: messageBytesMax)
            case .damaged: throw GRPCStatus(.internalError, "a message is not valid gzip")
            case .outOfMemory: throw GRPCStatus(.resourceExhausted, "no memory to decompress a message")
            }
        }
    }
}
