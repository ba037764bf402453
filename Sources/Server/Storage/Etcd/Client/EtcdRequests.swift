import GRPC

/// The keys from `start` up to, and without, `end`; only `start` if `end` is nil.
public struct EtcdRange: Equatable, Sendable {
    public var start: [UInt8]
    public var end: [UInt8]?

    public static func key(_ key: [UInt8]) -> EtcdRange { EtcdRange(start: key, end: nil) }

    /// All keys that begin with `prefix`, which does not end with the byte 255.
    public static func prefix(_ prefix: [UInt8]) -> EtcdRange {
        var end = prefix
        end[end.count - 1] += 1
        return EtcdRange(start: prefix, end: end)
    }

    /// The part of the range that follows a key.
    public func after(_ key: [UInt8]) -> EtcdRange { EtcdRange(start: key + [0], end: end) }

    fileprivate func write(to writer: inout FieldWriter) {
        writer.add(1, start)
        if let end { writer.add(2, end) }
    }
}

/// Changes that are made together if all comparisons hold.
public struct EtcdTransaction: Sendable {
    /// Each key has to be at the revision that is given; 0 if it must not be there.
    public var revisions: [(key: [UInt8], modRevision: Int64)] = []
    public var operations: [Operation] = []
    /// Read if a comparison does not hold.
    public var readOtherwise: [[UInt8]] = []

    public enum Operation: Equatable, Sendable {
        /// The key ends with the lease; 0 if it does not end.
        case put(key: [UInt8], value: [UInt8], lease: Int64 = 0)
        case delete([UInt8])
    }

    public init() {}

    var message: [UInt8] {
        var writer = FieldWriter()
        for compare in revisions {
            writer.addMessage(1) {
                $0.add(2, 2)  // The mod revision, which is to be equal.
                $0.add(3, compare.key)
                $0.add(6, UInt64(bitPattern: compare.modRevision))
            }
        }
        for operation in operations {
            writer.addMessage(2) { writer in
                switch operation {
                case .put(let key, let value, let lease):
                    writer.addMessage(2) {
                        $0.add(1, key)
                        $0.add(2, value)
                        $0.add(3, UInt64(bitPattern: lease))
                    }
                case .delete(let key): writer.addMessage(3) { $0.add(1, key) }
                }
            }
        }
        for key in readOtherwise { writer.addMessage(3) { $0.addMessage(1) { $0.add(1, key) } } }
        return writer.bytes
    }
}

/// What became of a transaction.
public struct EtcdTransactionResult: Equatable, Sendable {
    /// The store's after it.
    public var revision: Int64 = 0
    public var succeeded = false
    /// What was read because a comparison did not hold; nil for a key that is not there.
    public var read: [EtcdEntry?] = []

    init(_ bytes: [UInt8]) throws(FieldReader.Failure) {
        var reader = FieldReader(bytes)
        while let field = try reader.next() {
            switch field.number {
            case 1: revision = try EtcdHeader(reader.message(field)).revision
            case 2: succeeded = try reader.flag(field)
            case 3:
                var operation = try reader.message(field)
                while let field = try operation.next(), field.number == 1 {
                    read.append(try EtcdPage(operation.message(field)).entries.first)
                }
            default: break
            }
        }
    }
}

/// What every response begins with.
struct EtcdHeader {
    var cluster: UInt64 = 0
    var revision: Int64 = 0

    init() {}

    init(_ reader: FieldReader) throws(FieldReader.Failure) {
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: cluster = try reader.number(field)
            case 3: revision = Int64(bitPattern: try reader.number(field))
            default: break
            }
        }
    }
}

/// Entries of a range, in the order of their keys.
public struct EtcdPage: Equatable, Sendable {
    /// Of the whole cluster: another one has other revisions.
    public var cluster: UInt64 = 0
    /// The store's when it was read.
    public var revision: Int64 = 0
    public var entries: [EtcdEntry] = []
    /// Whether the range has entries after these.
    public var hasMore = false

    init(_ reader: FieldReader) throws(FieldReader.Failure) {
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1:
                let header = try EtcdHeader(reader.message(field))
                (cluster, revision) = (header.cluster, header.revision)
            case 2: entries.append(try EtcdEntry(reader.message(field)))
            case 3: hasMore = try reader.flag(field)
            default: break
            }
        }
    }

    /// - Parameter revision: 0 for the newest.
    static func request(_ range: EtcdRange, at revision: Int64, limit: Int, isCount: Bool) -> [UInt8] {
        var writer = FieldWriter()
        range.write(to: &writer)
        writer.add(3, UInt64(limit))
        writer.add(4, UInt64(bitPattern: revision))
        writer.add(9, isCount)
        return writer.bytes
    }
}

/// Changes that a watch reports, in the order of their revisions. A revision is never divided.
public struct EtcdChanges: Equatable, Sendable {
    public var changes: [Change] = []
    /// In the response to a progress request: all changes up to this revision were reported.
    public var progress: Int64?
    /// Why the watch has ended; nil if it goes on.
    var end: String?
    /// The oldest revision that the store still has, if that is why the watch has ended.
    var compactRevision: Int64 = 0

    public struct Change: Equatable, Sendable {
        public var isDeletion = false
        /// Of a deletion without a value.
        public var entry = EtcdEntry()

        public init(_ entry: EtcdEntry, isDeletion: Bool) {
            self.entry = entry
            self.isDeletion = isDeletion
        }

        init(_ reader: FieldReader) throws(FieldReader.Failure) {
            var reader = reader
            while let field = try reader.next() {
                switch field.number {
                case 1: isDeletion = try reader.number(field) == 1
                case 2: entry = try EtcdEntry(reader.message(field))
                default: break
                }
            }
        }
    }

    init(_ bytes: [UInt8]) throws(FieldReader.Failure) {
        var reader = FieldReader(bytes)
        var header = EtcdHeader()
        var isForAllWatches = false
        while let field = try reader.next() {
            switch field.number {
            case 1: header = try EtcdHeader(reader.message(field))
            case 2: isForAllWatches = Int64(bitPattern: try reader.number(field)) == -1
            case 4: if try reader.flag(field) { end = end ?? "" }
            case 5: compactRevision = Int64(bitPattern: try reader.number(field))
            case 6: end = try reader.text(field)
            case 11: changes.append(try Change(reader.message(field)))
            default: break
            }
        }
        if isForAllWatches, end == nil, changes.isEmpty { progress = header.revision }
    }

    /// An empty message in field 3.
    static let progressRequest: [UInt8] = [3 << 3 | 2, 0]

    /// Begins a watch. It asks for no fragments: the time that etcd takes for them grows with the square of a revision.
    static func creation(_ range: EtcdRange, from revision: Int64) -> [UInt8] {
        var writer = FieldWriter()
        writer.addMessage(1) {
            range.write(to: &$0)
            $0.add(3, UInt64(bitPattern: revision))
        }
        return writer.bytes
    }
}
