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
        // A removal shows the same bytes at a later revision.
        return known.revision == object.revision ? known.line : try encode()
    }
}
