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
        /// Nil for a watch without limit.
        var memory: ResponseMemory?
        /// The memory of the last part, until the reader asks for the next one.
        var share: ResponseMemory.Share?
        var wake: (@Sendable () -> Void)?
    }

    /// Smaller parts are not counted: thousands of watches share the bytes of one event.
    private static let countedBytesMin = 16 * 1024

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

    /// Makes the feed wait with the existing objects while clients hold too much memory. Changes are never delayed.
    func limit(by memory: ResponseMemory) { state.withLock { $0.memory = memory } }

    /// Sets a function to call, on any thread, when events are available after ``next()`` returned ``Step/wait``.
    public func onWake(_ wake: @escaping @Sendable () -> Void) {
        state.withLock { $0.wake = wake }
        session.onWake(wake)
    }

    /// Ends the watch after the pending events.
    public func stop() { session.end() }

    /// Returns the next events: one, or several up to the size of a chunk.
    public func next() -> Step {
        state.withLock { state in
            state.share = nil
            if state.items.isEmpty {
                if session.isBeginning, let wake = state.wake, state.memory?.wait(wake) != nil { return .wait }
                guard let items = session.drain() else { return .end }
                if items.isEmpty { return .wait }
                state.items = items[...]
            }
            do throws(APIError) {
                let bytes = try write(&state)
                if bytes.count >= Self.countedBytesMin { state.share = state.memory?.share(bytes.count) }
                return .bytes(bytes)
            } catch { return .broken }
        }
    }

    /// Encodes items. A single event is not copied, since all watches share its bytes.
    private func write(_ state: inout State) throws(APIError) -> [UInt8] {
        var chunk: [UInt8] = []
        while chunk.count < ResponseEncoder.chunkBytes, let item = state.items.popFirst() {
            let bytes = try writer.rendered(item, isFirst: !state.hasBegun)
            state.hasBegun = true
            if chunk.isEmpty { chunk = bytes } else { chunk += bytes }
        }
        return chunk
    }
}
