import APIErrors
import Registry
import Synchronization

/// The encoded events of a watch. Supports one reader.
public final class WatchFeed: Sendable {
    public enum Step: Sendable {
        case bytes([UInt8])
        /// No event is available yet.
        case wait
        case end
        /// An event cannot be encoded.
        case broken
    }

    private struct State {
        /// Released with the feed.
        var held: Metrics.Observation?
        /// Items from the session that are not encoded yet.
        var items: ArraySlice<WatchSession.Item> = []
        var hasBegun = false
        /// An encoded event that is too large to be copied into the previous part.
        var deferred: [UInt8]?
        /// Nil for a watch that is not charged to a user.
        var delivery: ResponseDelivery?
        /// Whether the items are new changes, whose bytes all watches share.
        var isLive: Bool = false
    }

    /// The size from which an event that all watches share is cheaper to pass on than to copy into a chunk.
    private static let sharedBytesMin: Int = 2048

    private let session: WatchSession
    private let writer: ResponseEncoder
    private let state = Mutex(State())

    init(_ session: WatchSession, _ writer: ResponseEncoder) {
        (self.session, self.writer) = (session, writer)
    }

    /// Also ends the watch of a response that was never read.
    deinit { session.end() }

    /// Holds an object for the lifetime of the feed.
    func hold(_ observation: Metrics.Observation) { state.withLock { $0.held = observation } }

    /// Counts the memory that this watch does not share with others.
    func charge(_ delivery: ResponseDelivery) { state.withLock { $0.delivery = delivery } }

    /// Sets a function to call, on any thread, when events are available after ``next()`` returned ``Step/wait``.
    public func onWake(_ wake: @escaping @Sendable () -> Void) { session.onWake(wake) }

    /// Ends the watch after the pending events.
    public func stop() { session.end() }

    /// Returns the next events: one, or several up to the size of a chunk.
    ///
    /// - Parameter isCopied: Whether the reader keeps a copy of the bytes until it has sent them.
    public func next(isCopied: Bool = false) -> Step {
        state.withLock { state in
            let isPrivate = isCopied || writer.form.shape == .table
            if isPrivate || !state.isLive { state.delivery?.count(partBytes: 0) }
            if state.items.isEmpty, state.deferred == nil {
                // An empty slice still holds all items.
                state.items = []
                endReservationIfLive(&state)
                guard let items = session.drain() else { return .end }
                guard !items.isEmpty else {
                    endReservationIfLive(&state)
                    return .wait
                }
                state.items = items[...]
            }
            do throws(APIError) {
                let bytes = try write(&state, isShared: state.isLive && !isPrivate)
                guard isPrivate || !state.isLive, let delivery = state.delivery else { return .bytes(bytes) }
                // Changes never wait for memory. The client resumes after the last event that it has received.
                if state.isLive, bytes.count >= ResponseEncoder.chunkBytes, delivery.isOverdrawn { return .end }
                delivery.count(partBytes: bytes.count)
                return .bytes(bytes)
            } catch { return .broken }
        }
    }

    private func endReservationIfLive(_ state: inout State) {
        guard !state.isLive, !session.isBeginning else { return }
        state.isLive = true
        state.delivery?.endReservation()
    }

    /// Encodes items. A single event is not copied, since all watches share its bytes.
    private func write(_ state: inout State, isShared: Bool) throws(APIError) -> [UInt8] {
        let singleBytesMin: Int = isShared ? Self.sharedBytesMin : ResponseEncoder.chunkBytes
        var first: [UInt8] = state.deferred.take() ?? []
        var others: [[UInt8]] = []
        var count: Int = first.count
        while count < ResponseEncoder.chunkBytes, first.count < singleBytesMin, let item = state.items.popFirst() {
            let bytes = try writer.rendered(item, isFirst: !state.hasBegun)
            state.hasBegun = true
            guard count == 0 || bytes.count < singleBytesMin else {
                state.deferred = bytes
                break
            }
            if count == 0 { first = bytes } else { others.append(bytes) }
            count += bytes.count
        }
        guard !others.isEmpty else { return first }
        var chunk: [UInt8] = []
        chunk.reserveCapacity(count)
        chunk += first
        for bytes in others { chunk += bytes }
        return chunk
    }
}
