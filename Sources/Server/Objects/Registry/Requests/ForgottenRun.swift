import PKI

/// What remains of a resumable run after its ``RunRecord`` is removed: four bytes in one of its user's 4,096 lists.
///
/// A forgotten run is always in its list. Another run seems to be with a probability below one in two million, or if the
/// list is full.
struct ForgottenRun: Sendable {
    private static let prefix: [UInt8] = RequestSeries.root + Array("forgotten/".utf8)
    private static let listDigitCount: Int = 3
    private static let byteCount: Int = 4
    private static let listBytesMax: Int = 2_048 * byteCount

    let listKey: [UInt8]
    private let fingerprint: [UInt8]

    /// - Parameter record: The key of the run's record.
    init(record: [UInt8]) {
        let userAndRun: ArraySlice<UInt8> = record.dropFirst(RequestSeries.Kind.run.prefix.count)
        listKey = Self.prefix + Array(userAndRun.prefix(RequestSeries.userDigitCount + 1 + Self.listDigitCount))
        fingerprint = Array(SHA256.digest(record).prefix(Self.byteCount))
    }

    /// A full list stands for all of its runs.
    static func isFull(_ list: [UInt8]) -> Bool { list.count >= listBytesMax }

    func isIn(_ list: [UInt8]) -> Bool {
        Self.isFull(list)
            || stride(from: 0, to: list.count, by: Self.byteCount).contains { list[$0...].starts(with: fingerprint) }
    }

    func add(to list: inout [UInt8]) { if !isIn(list) { list += fingerprint } }
}
