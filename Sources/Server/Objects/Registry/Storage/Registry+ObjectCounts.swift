import StoreCore
import Wire

/// How many objects of a resource are stored, and how large they are.
package struct ObjectCount: Sendable {
    package let group: String
    package let resource: String
    package let count: Int
    /// That of the first objects.
    package let bytesAverage: Int
}

extension Registry {
    /// The objects by whose size that of all is estimated.
    private static let sampledMax = 64

    /// Returns the counts of all resources that have objects. Those that cannot be read are left out.
    package func countObjects() -> [ObjectCount] {
        resources.current.types.compactMap { type in
            guard let resource = type.resource, Conversion(of: type) == nil else { return nil }
            let range = KeyRange.prefix(layout.collection(type, resource, namespace: nil))
            do throws(StoreError) {
                let count = try storage.count(range, at: storage.revision)
                guard count > 0 else { return nil }
                var (sampled, bytes) = (0, 0)
                _ = try storage.page(of: range, limit: Self.sampledMax) { _, value, _ in
                    sampled += 1
                    bytes += value.byteCount
                    return true
                }
                return ObjectCount(
                    group: type.group, resource: resource.name, count: count, bytesAverage: bytes / max(1, sampled))
            } catch { return nil }
        }
    }
}
