import FoundationEssentials

/// Why a file is no etcd snapshot that can be read.
public struct SnapshotError: Error, Equatable, CustomStringConvertible {
    public let description: String

    init(_ description: String) { self.description = description }

    /// - Parameter offset: In the file.
    static func damaged(at offset: Int) -> SnapshotError { SnapshotError("it is damaged at byte \(offset)") }
}

/// Reads a bbolt database, the file in which etcd has its data.
///
/// Pages of one size form trees, whose leaves have keys and values in order. The values of the first tree are buckets:
/// the number of the page at which another tree begins, or a page itself if the bucket is small. Two pages at the beginning
/// have the first tree's number; a write changes the older one of them.
struct BoltDatabase {
    private let file: Data
    private let pageBytes: Int
    private let root: Int

    private static let headerBytes = 16
    private static let magic: UInt32 = 0xED0C_DAED
    private static let version: UInt32 = 2
    private static let depthMax = 64
    private static let branchFlag: UInt16 = 1
    private static let leafFlag: UInt16 = 2

    init(_ file: Data) throws(SnapshotError) {
        var newest: (root: Int, pageBytes: Int, transaction: UInt64)?
        // The size of pages is that of the machine which wrote the file.
        for start in [0, 4096, 8192, 16384, 65536] {
            guard let meta = Self.meta(in: file, at: start), meta.transaction >= newest?.transaction ?? 0 else {
                continue
            }
            newest = meta
        }
        guard let newest else { throw SnapshotError("it is no file of etcd's") }
        (self.file, root, pageBytes) = (file, newest.root, newest.pageBytes)
    }

    private static func meta(in file: Data, at start: Int) -> (root: Int, pageBytes: Int, transaction: UInt64)? {
        let meta = start + headerBytes
        guard file.count >= meta + 64, file.number(at: meta, as: UInt32.self) == magic,
            file.number(at: meta + 4, as: UInt32.self) == version
        else { return nil }
        // FNV-1a over all that is before the sum.
        var sum: UInt64 = 0xcbf2_9ce4_8422_2325
        for offset in meta..<meta + 56 {
            sum = (sum ^ UInt64(file.number(at: offset, as: UInt8.self))) &* 0x100_0000_01b3
        }
        let pageBytes = Int(file.number(at: meta + 8, as: UInt32.self))
        guard sum == file.number(at: meta + 56, as: UInt64.self), pageBytes >= 512,
            let root = Int(exactly: file.number(at: meta + 16, as: UInt64.self))
        else { return nil }
        return (root, pageBytes, file.number(at: meta + 48, as: UInt64.self))
    }

    /// Passes the places of the keys and values in a bucket, in the order of the keys.
    func forEachEntry(
        in bucket: String, _ body: (_ key: Range<Int>, _ value: Range<Int>) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        var found: Range<Int>?
        try forEachEntry(ofTreeAt: try offset(ofPage: root)) { (key, value) in
            if file[key].elementsEqual(bucket.utf8) { found = value }
        }
        guard let found, found.count >= Self.headerBytes else { throw SnapshotError("it has no bucket \"\(bucket)\"") }
        let page = Int(truncatingIfNeeded: file.number(at: found.lowerBound, as: UInt64.self))
        let start = page == 0 ? found.lowerBound + Self.headerBytes : try offset(ofPage: page)
        try forEachEntry(ofTreeAt: start, body)
    }

    private func offset(ofPage page: Int) throws(SnapshotError) -> Int {
        let (offset, isTooLarge) = page.multipliedReportingOverflow(by: pageBytes)
        guard !isTooLarge, offset >= 0, offset < file.count else { throw .damaged(at: 0) }
        return offset
    }

    private func forEachEntry(
        ofTreeAt start: Int, _ body: (Range<Int>, Range<Int>) throws(SnapshotError) -> Void
    ) throws(SnapshotError) {
        /// Pages to read, the next one last, with their distance from the beginning.
        var waiting = [(offset: start, depth: 0)]
        // In a whole file, no two elements or entries overlap. Shared ones could take exponential time.
        var bytesLeft = file.count
        while let page = waiting.popLast() {
            try check(page.offset..<page.offset + Self.headerBytes, of: page.offset)
            let flags = file.number(at: page.offset + 8, as: UInt16.self)
            let count = Int(file.number(at: page.offset + 10, as: UInt16.self))
            guard flags == Self.branchFlag || flags == Self.leafFlag, page.depth < Self.depthMax else {
                throw .damaged(at: page.offset)
            }
            let elements = page.offset + Self.headerBytes
            try check(elements..<elements + count * 16, of: page.offset)
            bytesLeft -= count * 16
            guard bytesLeft >= 0 else { throw .damaged(at: page.offset) }
            for index in 0..<count {
                // A tree's pages are read from the left, so that the last one is added first.
                let element = elements + (flags == Self.leafFlag ? index : count - 1 - index) * 16
                guard flags == Self.leafFlag else {
                    let page = (page: file.number(at: element + 8, as: UInt64.self), depth: page.depth + 1)
                    waiting.append((try offset(ofPage: Int(truncatingIfNeeded: page.page)), page.depth))
                    continue
                }
                let key = element + Int(file.number(at: element + 4, as: UInt32.self))
                let value = key + Int(file.number(at: element + 8, as: UInt32.self))
                let end = value + Int(file.number(at: element + 12, as: UInt32.self))
                try check(key..<end, of: page.offset)
                bytesLeft -= end - key
                guard bytesLeft >= 0 else { throw .damaged(at: page.offset) }
                try body(key..<value, value..<end)
            }
        }
    }

    private func check(_ range: Range<Int>, of page: Int) throws(SnapshotError) {
        guard range.upperBound <= file.count else { throw .damaged(at: page) }
    }
}

extension Data {
    /// Reads a little-endian number. The caller has checked that the file has it.
    fileprivate func number<Number: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as type: Number.Type) -> Number
    {
        precondition(offset >= 0 && offset + MemoryLayout<Number>.size <= count, "a number outside of its file")
        return unsafe Number(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: offset, as: type))
    }
}
