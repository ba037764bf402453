import APIErrors
import StoreCore
import Synchronization
import Wire

/// The JSON of a written object, which the response, the audit log and the watches share.
package final class SharedJSON: Sendable {
    private struct Encoding {
        let revision: Revision
        let line: [UInt8]
    }

    private let first: Mutex<Encoding?> = Mutex(nil)

    package init() {}

    /// Returns the object's JSON with a line break.
    ///
    /// - Parameter encode: Other threads wait for its first call, which takes less time than repeating it.
    package func line(of object: EncodedObject, encode: () throws(APIError) -> [UInt8]) throws(APIError) -> [UInt8] {
        let known: Encoding = try first.withLock { (first) throws(APIError) in
            if let first { return first }
            let made = Encoding(revision: object.revision, line: try encode())
            first = made
            return made
        }
        if known.revision == object.revision { return known.line }
        // A removal shows the same bytes at a later revision. In a built-in kind, only strings precede the
        // resourceVersion, and their quotes are escaped.
        guard !object.type.isCustom, object.revision != .none, known.revision != .none,
            let place = Self.range(of: Self.member(known.revision), in: known.line)
        else { return try encode() }
        let member: [UInt8] = Self.member(object.revision)
        var line: [UInt8] = []
        line.reserveCapacity(known.line.count + member.count)
        line += known.line[..<place.lowerBound]
        line += member
        line += known.line[place.upperBound...]
        assert(line == (try? encode()), "the shared JSON differs from the object's")
        return line
    }

    private static func member(_ revision: Revision) -> [UInt8] {
        Array(#","resourceVersion":"\#(revision.number)""#.utf8)
    }

    private static func range(of part: [UInt8], in bytes: [UInt8]) -> Range<Int>? {
        bytes.indices.first { bytes[$0] == part[0] && bytes[$0...].starts(with: part) }.map { $0..<$0 + part.count }
    }
}
