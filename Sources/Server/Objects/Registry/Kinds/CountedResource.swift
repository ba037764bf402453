import Synchronization
import Wire

/// The identity of a resource in metrics.
///
/// There is one for each group, version and name. It stays the same when a CustomResourceDefinition is changed, or
/// deleted and created again, so that metrics continue.
package final class CountedResource: Sendable {
    package let group: String
    package let version: String
    package let name: String
    package let subresources: [String]

    /// The number of custom resources with their own metrics. Others share one entry, so that clients cannot exhaust
    /// the memory with new names.
    private static let customMax = 10_000

    private static let custom = Mutex<[String: CountedResource]>([:])
    private static let others = CountedResource(group: "", version: "", name: "", subresources: [])

    init(_ type: MessageType, _ resource: Resource) {
        (group, version, name) = (type.group, type.version, resource.name)
        subresources = resource.subresources.map(\.name)
    }

    private init(group: String, version: String, name: String, subresources: [String]) {
        (self.group, self.version, self.name) = (group, version, name)
        self.subresources = subresources
    }

    /// Returns the identity of a version of a custom kind, whose subresources may change.
    static func interned(_ type: MessageType, _ resource: Resource) -> CountedResource {
        let key = "\(type.apiVersion)/\(resource.name)"
        return custom.withLock { known in
            if let counted = known[key] { return counted }
            guard known.count < customMax else { return others }
            let counted = CountedResource(
                group: type.group, version: type.version, name: resource.name,
                subresources: ["status", "scale"])
            known[key] = counted
            return counted
        }
    }
}

extension CountedResource: Hashable {
    package static func == (a: CountedResource, b: CountedResource) -> Bool { a === b }
    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
