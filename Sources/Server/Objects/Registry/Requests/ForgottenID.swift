import PKI

/// What remains of a request ID after its mark is removed, or of a resumable run after its ``RunRecord`` is: six bytes in one
/// of the user's 4,096 lists for that kind.
///
/// A forgotten ID is always in its list. Another one seems to be with a probability below one in 100 billion, or if the
/// list is full.
struct ForgottenID: Sendable {
    private static let prefix: [UInt8] = RequestSeries.root + Array("forgotten/".utf8)
    private static let listDigitCount: Int = 3
    private static let byteCount: Int = 6
    private static let listBytesMax: Int = 2_048 * byteCount

    let kind: RequestSeries.Kind
    let listKey: [UInt8]
    private let fingerprint: [UInt8]

    /// Returns nil for a temporary run, which nobody repeats once it is forgotten.
    ///
    /// - Parameter key: Of the mark or the record.
    init?(_ key: [UInt8], of kind: RequestSeries.Kind) {
        guard kind != .temporaryRun else { return nil }
        self.kind = kind
        let end: Int = kind.prefix.count + RequestSeries.userDigitCount + 1 + Self.listDigitCount
        listKey = Self.prefix + Array(key.prefix(end).dropFirst(RequestSeries.root.count))
        fingerprint = Array(SHA256.digest(key).prefix(Self.byteCount))
    }

    /// A full list stands for all of its IDs.
    static func isFull(_ list: [UInt8]) -> Bool { list.count >= listBytesMax }

    func isIn(_ list: [UInt8]) -> Bool {
        Self.isFull(list)
            || stride(from: 0, to: list.count, by: Self.byteCount).contains { list[$0...].starts(with: fingerprint) }
    }

    func add(to list: inout [UInt8]) { if !isIn(list) { list += fingerprint } }
}
