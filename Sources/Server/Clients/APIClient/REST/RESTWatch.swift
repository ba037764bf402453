import APIErrors
import Synchronization
internal import Wire

/// A watch whose events are the frames of a response.
final class RESTWatch: WatchStream {
    private struct State {
        var body: (any RESTBody)?
        var frames: WatchFrameReader
    }

    private let state: Mutex<State>
    private let decoder: ResponseDecoder
    private let warn: @Sendable (String) -> Void

    init(_ body: any RESTBody, _ decoder: ResponseDecoder, warn: @escaping @Sendable (String) -> Void) {
        self.warn = warn
        self.decoder = decoder
        state = Mutex(State(body: body, frames: WatchFrameReader(isJSON: decoder.mediaType == .json)))
    }

    func next() async -> WatchEvent? {
        while !Task.isCancelled {
            do throws(APIError) {
                let frame = try state.withLock { state throws(APIError) in try state.frames.next() }
                if let frame {
                    guard let event = try decoder.event(frame, warn: warn) else { continue }
                    return event
                }
            } catch {
                cancel()
                return .error(error)
            }
            guard await receive() else { return nil }
        }
        return nil
    }

    /// Reads the next received bytes. Returns false at the end, which a broken connection is too.
    private func receive() async -> Bool {
        guard let body = state.withLock({ $0.body }) else { return false }
        do throws(APIError) {
            guard let bytes = try await body.next() else { return false }
            state.withLock { $0.frames.append(bytes) }
            return true
        } catch { return false }
    }

    func cancel() { state.withLock { $0.body = nil } }
}
