import Encodings
import Synchronization
public import Transport

/// A call of a method whose messages go both ways.
public final class GRPCClientCall: Sendable {
    private let call: HTTP2Call
    private let splitter: Mutex<MessageSplitter>
    private let hasHead: Atomic<Bool> = Atomic(false)
    /// The connection and its thread, if no other call uses them.
    private let own: (client: HTTP2Client, loops: HTTPClientLoops)?

    init(_ call: HTTP2Call, messageBytesMax: Int) {
        (self.call, own) = (call, nil)
        splitter = Mutex(MessageSplitter(messageBytesMax: messageBytesMax))
    }

    /// Begins a call that has a connection and a thread of its own.
    ///
    /// - Parameter method: `/martlet.bulk.v1.Bulk/Submit`
    /// - Throws: UNAVAILABLE if the server cannot be reached.
    public init(
        _ configuration: HTTPClientConfiguration, method: String, userAgent: String
    ) async throws(GRPCStatus) {
        let loops = HTTPClientLoops(threadCount: 1)
        do throws(HTTPClientError) {
            let client = try await HTTP2Client(configuration, loops: loops)
            call = try await client.begin(target: method, headers: GRPCClient.headers(userAgent: userAgent))
            own = (client, loops)
        } catch {
            await loops.shutdown()
            throw GRPCStatus(error)
        }
        splitter = Mutex(MessageSplitter(messageBytesMax: GRPCServer.receivedBytesMax))
    }

    /// Closes the connection of a call that has one of its own. Call once.
    public func shutdown() async {
        await own?.client.close()
        await own?.loops.shutdown()
    }

    /// Sends a message, and returns when the server can receive more.
    public func send(_ message: [UInt8]) async throws(GRPCStatus) {
        do throws(HTTPClientError) {
            try await call.write(MessageSplitter.frame(message, isCompressed: false))
        } catch { throw GRPCStatus(error) }
    }

    /// Tells the server that there are no more messages, after `last` if there is one.
    public func finish(with last: [UInt8]? = nil) async {
        await call.finish(with: last.map { MessageSplitter.frame($0, isCompressed: false) } ?? [])
    }

    /// Waits for the beginning of the response, and returns a field of its metadata.
    public func metadata(_ name: String) async throws(GRPCStatus) -> String? {
        do throws(HTTPClientError) { return try await call.head().headers[name] } catch { throw GRPCStatus(error) }
    }

    /// Calls `receive` with each message of the server, until the last one.
    ///
    /// - Throws: The status of the call if it is not a success.
    public func forEachMessage(_ receive: ([UInt8]) async -> Void) async throws(GRPCStatus) {
        while let message = try await nextMessage() { await receive(message) }
    }

    /// Returns the server's next message; nil after the last one. Supports one reader.
    ///
    /// - Throws: The status of the call if it is not a success.
    public func nextMessage() async throws(GRPCStatus) -> [UInt8]? {
        while true {
            let frame = try splitter.withLock { splitter throws(GRPCStatus) in try splitter.next() }
            if let frame { return frame.bytes }
            guard let bytes = try await nextBytes() else { break }
            splitter.withLock { $0.append(bytes) }
        }
        let trailers = await call.trailers()
        guard let number = trailers["grpc-status"].flatMap(Int.init), let code = GRPCStatus.Code(rawValue: number)
        else {
            throw GRPCStatus(.unknown, "the response has no grpc-status")
        }
        guard code == .ok else { throw GRPCStatus(code, PercentEncoding.decode(trailers["grpc-message"]?[...] ?? "")) }
        return nil
    }

    private func nextBytes() async throws(GRPCStatus) -> [UInt8]? {
        do throws(HTTPClientError) {
            if !hasHead.load(ordering: .relaxed) {
                let status = try await call.head().status
                guard status == 200 else { throw HTTPClientError.malformedResponse("HTTP status \(status)") }
                hasHead.store(true, ordering: .relaxed)
            }
            return try await call.next()
        } catch { throw GRPCStatus(error) }
    }

    /// Gives up the rest of the call.
    public func cancel() async { await call.cancel() }
}

extension GRPCStatus {
    init(_ error: HTTPClientError) {
        self.init(.unavailable, "\(error)")
        isUnbegun = error == .refusedRequest
    }
}
