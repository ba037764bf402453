import Monitoring
import Store
import StoreCore
import Wire

/// How many objects of a resource are stored, and how large they are.
package struct ObjectCount: Sendable {
    package let group: String
    package let resource: String
    package let count: Int
    /// With keys and record headers, as the store's quota counts them.
    let bytes: Int

    package var bytesAverage: Int { bytes / max(1, count) }
}

extension Registry {
    /// The served kinds whose objects are stored, each in one version.
    var storedTypes: [MessageType] {
        var seen: Set<[UInt8]> = []
        return resources.current.types.filter { type in
            guard let resource = type.resource, resource.verbs.contains("watch"), Conversion(of: type) == nil else {
                return false
            }
            // The versions of a resource share their objects.
            return seen.insert(layout.collection(type, resource, namespace: nil)).inserted
        }
    }

    /// Returns the counts of all stored resources, ordered by group and name.
    package func countObjects() -> [ObjectCount] {
        let counts = storedTypes.compactMap { type -> ObjectCount? in
            guard let resource = type.resource else { return nil }
            let size = hub.store.size(of: .prefix(layout.collection(type, resource, namespace: nil)))
            return ObjectCount(group: type.group, resource: resource.name, count: size.keys, bytes: size.bytes)
        }
        return counts.sorted { ($0.group, $0.resource) < ($1.group, $1.resource) }
    }

    /// Kubernetes' metrics of stored objects.
    var storageFamilies: [MetricFamily] {
        let counts = countObjects()
        func samples(_ value: (ObjectCount) -> Int) -> [MetricFamily.Sample] {
            counts.map { .init([("group", $0.group), ("resource", $0.resource)], .integer(Int64(value($0)))) }
        }
        let qualified = counts.map { found -> MetricFamily.Sample in
            let name = found.group.isEmpty ? found.resource : "\(found.resource).\(found.group)"
            return .init([("resource", name)], .integer(Int64(found.count)))
        }
        let size = MetricFamily.Sample([("storage_cluster_id", "etcd-0")], .integer(Int64(hub.store.logBytes)))
        return [
            MetricFamily("apiserver_resource_objects", .gauge, "Stored objects.", samples(\.count)),
            MetricFamily(
                "apiserver_resource_size_estimate_bytes", .gauge, "Bytes of stored objects.", samples(\.bytes)),
            MetricFamily("apiserver_storage_objects", .gauge, "Stored objects, by qualified resource name.", qualified),
            // The size of a copy says nothing about etcd's database.
            MetricFamily(
                "apiserver_storage_size_bytes", .gauge, "Bytes of the log's files.", hub.store.isCopy ? [] : [size]),
        ]
    }
}
