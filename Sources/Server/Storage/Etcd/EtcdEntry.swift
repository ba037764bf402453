import GRPC

/// A key of etcd with its value and its revisions: `mvccpb.KeyValue`.
public struct EtcdEntry: Equatable, Sendable {
    public var key: [UInt8] = []
    public var value: [UInt8] = []
    public var createRevision: Int64 = 0
    /// Of a deletion too.
    public var modRevision: Int64 = 0
    /// How many times the key was put since it was created; 0 for a deletion.
    public var version: Int64 = 0
    /// The lease that it ends with; 0 if there is none.
    public var lease: Int64 = 0

    public init() {}

    init(_ reader: FieldReader) throws(FieldReader.Failure) {
        var reader = reader
        while let field = try reader.next() {
            switch field.number {
            case 1: key = try reader.array(field)
            case 2: createRevision = Int64(bitPattern: try reader.number(field))
            case 3: modRevision = Int64(bitPattern: try reader.number(field))
            case 4: version = Int64(bitPattern: try reader.number(field))
            case 5: value = try reader.array(field)
            case 6: lease = Int64(bitPattern: try reader.number(field))
            default: break
            }
        }
    }
}
