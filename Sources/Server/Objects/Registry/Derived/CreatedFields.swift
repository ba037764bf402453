import Caching
import Synchronization
import Wire

/// The managed fields of new objects, by ``Wire/Message/shape``.
final class CreatedFields: Sendable {
    private typealias Entry = (shape: [UInt8], fields: ManagedFields)

    /// A hit spends nothing of the request's budget, so only small objects are cached.
    private static let shapeBytesMax: Int = 4096

    private let entries: Mutex<BoundedCache<UInt64, Entry>> = Mutex(BoundedCache(bytesMax: 1 << 20))
    private let misses: MissCounts = MissCounts()

    /// Returns the managed fields of an object that an operation creates.
    func fields(of object: Message, by manager: FieldManager, at now: Timestamp, _ operation: Operation)
        -> ManagedFields
    {
        func compute() -> ManagedFields {
            ManagedFields(creationOf: object, by: manager, at: now, ignoring: operation.ignoredFields)
        }
        // The type then decides which fields are ignored.
        guard !object.type.isCustom, object.type === operation.servedType, operation.subresource == nil else {
            return compute()
        }
        let writer: MissCounts.Writer = MissCounts.Writer(of: operation)
        guard misses.beginLookup(for: writer), case let shape = object.shape, shape.count <= Self.shapeBytesMax else {
            return compute()
        }
        let key: UInt64 = shape.fingerprint
        if let known = entries.withLock({ $0.value(for: key) }), known.shape.hasSameBytes(as: shape) {
            misses.recordHit(for: writer)
            let fields: ManagedFields = known.fields.assigned(to: manager, at: now)
            assert(Budget.suspended { fields == compute() }, "the shape lacks something that managed fields depend on")
            return fields
        }
        let fields: ManagedFields = compute()
        entries.withLock { $0.insert((shape, fields), for: key, bytes: shape.count + fields.byteCount) }
        return fields
    }
}
