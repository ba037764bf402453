import FoundationEssentials
import GRPC
import PKI

/// The objects in a snapshot of an etcd, or in the file `member/snap/db` of one that is stopped.
///
/// Every version of a key is an entry of its own, by its revision. Only those count that are neither replaced nor deleted.
public struct EtcdSnapshot {
    /// The newest revision in it.
    public let revision: Int64
    /// Where the entries are, in the order of their keys.
    private let places: [Range<Int>]
    private let file: Data

    /// - Parameter path: A file that `etcdctl snapshot save` has written.
    public init(contentsOf path: String) throws(SnapshotError) {
        let file: Data
        do { file = try Data(contentsOf: URL(filePath: path), options: .alwaysMapped) } catch {
            throw SnapshotError("it cannot be read: \(error)")
        }
        try self.init(file)
    }

    /// - Parameter bytes: The contents of a snapshot file.
    public init(bytes: [UInt8]) throws(SnapshotError) { try self.init(Data(bytes)) }

    private init(_ file: Data) throws(SnapshotError) {
        self.file = file
        try Self.checkDigest(of: file)
        let database = try BoltDatabase(file)
        var revision: Int64 = 1
        var living: [[UInt8]: Range<Int>] = [:]
        // A key is the revision, the number within its transaction, and `t` if the entry is a deletion.
        try database.forEachEntry(in: "key") { (name, value) throws(SnapshotError) in
            guard name.count >= Self.nameBytes else { throw .damaged(at: name.lowerBound) }
            revision = max(revision, file[name.prefix(8)].reduce(0) { $0 << 8 | Int64($1) })
            let key = try Self.entry(in: file, at: value).key
            living[key] = name.count == Self.nameBytes ? value : nil
        }
        self.revision = revision
        places = living.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
    }

    private static let nameBytes = 17

    /// A snapshot ends with a digest of all before it. etcd's own file has none, and whole pages.
    private static func checkDigest(of file: Data) throws(SnapshotError) {
        guard file.count % 512 == SHA256.byteCount else { return }
        let end = file.count - SHA256.byteCount
        guard SHA256.digest(file.bytes.extracting(0..<end)).elementsEqual(file[end...]) else {
            throw SnapshotError("its digest does not agree with its contents")
        }
    }

    private static func entry(in file: Data, at place: Range<Int>) throws(SnapshotError) -> EtcdEntry {
        do throws(FieldReader.Failure) { return try EtcdEntry(FieldReader([UInt8](file[place]))) } catch {
            throw .damaged(at: place.lowerBound)
        }
    }

    public var count: Int { places.count }
    /// The bytes of all entries.
    public var byteCount: Int { places.reduce(0) { $0 + $1.count } }

    /// Passes the entries in the order of their keys.
    public func forEachEntry(_ body: (EtcdEntry) throws -> Void) throws {
        for place in places { try body(try Self.entry(in: file, at: place)) }
    }
}

extension Range<Int> {
    fileprivate func prefix(_ count: Int) -> Range<Int> { lowerBound..<Swift.min(lowerBound + count, upperBound) }
}
