import Caching

extension BoundedCache {
    /// Stores results whose own size depends on the cluster, such as a column for all nodes. Each counts at least as its
    /// share of the cache, so that the number of entries is limited too.
    ///
    /// - Parameter bytes: The memory of the descriptions that the entry keeps after their pods are gone.
    mutating func insert(_ value: Value, for key: Key, bytes: Int, countMax: Int, evicted: (Value) -> Void = { _ in }) {
        insert(value, for: key, bytes: max(bytes, bytesMax / countMax), evicted: evicted)
    }
}
