import API
import Synchronization
import Transport

/// The heads of one connection's recent requests, with what the API has prepared for each.
final class PreparedHeads: Sendable {
    /// A head with a place for the name of an object.
    final class Head: Sendable {
        let prepared: PreparedRequest
        private let method: HTTPMethod
        private let headers: HTTPHeaders
        /// The target before and after the name; all of it is the start if there is no name.
        private let start: [UInt8]
        private let end: [UInt8]
        private let queryCount: Int

        /// Returns nil for a large head, or if the name is not written as it is in the last two segments of the path.
        init?(_ request: HTTPRequest, _ prepared: PreparedRequest) {
            guard request.target.utf8.count + request.headers.bytesTotal <= PreparedHeads.headBytesMax else {
                return nil
            }
            let target: [UInt8] = Array(request.target.utf8)
            let path: ArraySlice<UInt8> = target.prefix { $0 != UInt8(ascii: "?") }
            self.prepared = prepared
            method = request.method
            headers = request.headers
            queryCount = target.count - path.count
            guard !path.contains(UInt8(ascii: "%")) else { return nil }
            guard let name = prepared.name else {
                start = target
                end = []
                return
            }
            let segments: [ArraySlice<UInt8>] = path.split(separator: UInt8(ascii: "/"))
            guard let place = segments.dropLast(prepared.hasSubresource ? 1 : 0).last, place.elementsEqual(name.utf8)
            else {
                return nil
            }
            start = Array(target[..<place.startIndex])
            end = Array(target[place.endIndex...])
        }

        /// Returns the name and the path of a request with this head; nil for another head.
        func match(_ request: HTTPRequest) -> (name: String?, path: String)? {
            guard request.method == method else { return nil }
            var target: String = request.target
            let found: (name: String?, path: String?)? = target.withUTF8 { unsafe match(target: $0.span) }
            guard let found, request.headers.hasSameFields(as: headers, except: "content-length") else { return nil }
            return (found.name, found.path ?? target)
        }

        /// The path is nil if it is the whole target.
        private func match(target: Span<UInt8>) -> (name: String?, path: String?)? {
            let nameEnd: Int = target.count - end.count
            guard prepared.name == nil ? nameEnd == start.count : nameEnd > start.count,
                Self.has(target, start, at: 0), Self.has(target, end, at: nameEnd)
            else { return nil }
            for index in start.count..<nameEnd where !Self.isInName(target[index], isFirst: index == start.count) {
                return nil
            }
            return (
                prepared.name == nil ? nil : text(target.extracting(start.count..<nameEnd)),
                queryCount == 0 ? nil : text(target.extracting(..<(target.count - queryCount)))
            )
        }

        private static func has(_ target: Span<UInt8>, _ part: [UInt8], at offset: Int) -> Bool {
            haveSameBytes(target.extracting(offset..<offset + part.count), part.span)
        }

        private static func isInName(_ byte: UInt8, isFirst: Bool) -> Bool {
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"): true
            case UInt8(ascii: "-"), UInt8(ascii: "."): !isFirst
            default: false
            }
        }
    }

    private struct State {
        /// The newest first.
        var heads: [Head] = []
        var missCount: Int = 0
    }

    let share: ConnectionShare

    private static let headsMax: Int = 8
    /// Enough for a large token. The transport accepts heads of a megabyte.
    private static let headBytesMax: Int = 16 * 1024
    /// One of this many requests without a prepared head is prepared, so that clients with few or ever different
    /// requests cost little.
    private static let missesPerHead: Int = 8

    private let state: Mutex<State> = Mutex(State())

    private init(_ connection: ConnectionInfo) { share = ConnectionShare { [weak connection] in connection?.claim() } }

    static func of(_ connection: ConnectionInfo) -> PreparedHeads {
        connection.attachment { PreparedHeads(connection) }
    }

    var heads: [Head] { state.withLock { $0.heads } }

    /// Counts a request without a prepared head. Returns whether to prepare it.
    func recordMiss() -> Bool {
        state.withLock { state in
            state.missCount += 1
            return state.missCount % Self.missesPerHead == 0
        }
    }

    /// - Parameter isCurrent: Whether to keep an earlier head.
    func add(_ head: Head, keeping isCurrent: (Head) -> Bool) {
        state.withLock { $0.heads = [head] + $0.heads.filter(isCurrent).prefix(Self.headsMax - 1) }
    }
}
