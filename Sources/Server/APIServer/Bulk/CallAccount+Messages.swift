import API
import APIErrors
import GRPC
import Registry
import Threads

/// A message of a client, which counts towards its user's memory until it is released.
struct ReceivedMessage: Sendable {
    let bytes: [UInt8]
    fileprivate let share: UserPool.Share
}

extension CallAccount {
    /// What a read holds until its objects are sent, in addition to the current message: a page and the next message.
    private static let readingBytes: Int = 2 << 20

    /// Returns nil after the last message. Its memory is taken before it is read.
    func nextMessage(of messages: inout GRPCMessages) async throws(GRPCStatus) -> ReceivedMessage? {
        guard let size = try await messages.nextSize() else { return nil }
        let reservation: UserPool.Share
        do throws(APIError) { reservation = try await wait(toReceive: size) } catch { throw GRPCStatus(error) }
        defer { extendLifetime(reservation) }
        return try await messages.next().map { ReceivedMessage(bytes: $0, share: charge(received: $0.count)) }
    }

    func onlyMessage(of call: GRPCCall) async throws(GRPCStatus) -> ReceivedMessage {
        var messages: GRPCMessages = call.messages
        let message: ReceivedMessage? = try await nextMessage(of: &messages)
        return try await messages.ending(with: message)
    }

    func waitToRead() async throws(GRPCStatus) -> UserPool.Share {
        do throws(APIError) { return try await wait(toSend: Self.readingBytes) } catch { throw GRPCStatus(error) }
    }

    /// Sends a message. A slow client does not keep the seats of `response` from others.
    func send(_ message: [UInt8], to call: GRPCCall, holding response: ObjectResponse? = nil) async throws(GRPCStatus) {
        let share: UserPool.Share = charge(unsent: message.count)
        defer { extendLifetime(share) }
        guard let response else { return try await call.send(message) }
        try await response.pausedIfSlow { () async throws(GRPCStatus) in try await call.send(message) }
    }
}
