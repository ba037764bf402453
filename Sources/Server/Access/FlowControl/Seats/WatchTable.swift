import Synchronization

/// The name of a resource with its group.
public struct ResourceName: Hashable, Sendable {
    public let group: String
    public let resource: String

    public init(group: String, resource: String) { (self.group, self.resource) = (group, resource) }

    /// Few groups have a resource of the same name.
    public func hash(into hasher: inout Hasher) { hasher.combine(resource) }

    init(_ request: RequestDigest) { self.init(group: request.group, resource: request.resource) }
}

/// Counts a watch until it is released.
public final class WatchMark: Sendable {
    private let table: WatchTable
    private let request: RequestDigest

    fileprivate init(_ table: WatchTable, _ request: RequestDigest) { (self.table, self.request) = (table, request) }

    deinit { table.remove(request) }
}

/// The number of watches on each resource, namespace and object.
///
/// - Source: k8s.io/apiserver/pkg/util/flowcontrol/watch_tracker.go.
final class WatchTable: Sendable {
    /// The watches on a resource.
    private struct Counts {
        var ofAll = 0
        var ofNamespaces: [String: Int] = [:]
        /// By `NAMESPACE/NAME`.
        var ofObjects: [String: Int] = [:]

        var isEmpty: Bool { ofAll == 0 && ofNamespaces.isEmpty && ofObjects.isEmpty }

        mutating func add(_ step: Int, _ watch: RequestDigest) {
            if !watch.name.isEmpty {
                Self.add(step, "\(watch.namespace)/\(watch.name)", &ofObjects)
            } else if !watch.namespace.isEmpty {
                Self.add(step, watch.namespace, &ofNamespaces)
            } else {
                ofAll += step
            }
        }

        private static func add(_ step: Int, _ key: String, _ counts: inout [String: Int]) {
            let count = counts[key, default: 0] + step
            counts[key] = count > 0 ? count : nil
        }

        func told(of change: RequestDigest) -> Int {
            var count = ofAll
            if !ofNamespaces.isEmpty { count += ofNamespaces[change.namespace] ?? 0 }
            if !ofObjects.isEmpty, !change.name.isEmpty {
                count += ofObjects["\(change.namespace)/\(change.name)"] ?? 0
            }
            return count
        }
    }

    private let counts = Mutex<[ResourceName: Counts]>([:])

    func add(_ watch: RequestDigest) -> WatchMark {
        counts.withLock { $0[ResourceName(watch), default: Counts()].add(1, watch) }
        return WatchMark(self, watch)
    }

    fileprivate func remove(_ watch: RequestDigest) {
        let resource = ResourceName(watch)
        counts.withLock { counts in
            counts[resource]?.add(-1, watch)
            if counts[resource]?.isEmpty == true { counts[resource] = nil }
        }
    }

    /// Returns the number of watches that a change is sent to.
    func count(of change: RequestDigest) -> Int {
        counts.withLock { counts in
            counts.isEmpty ? 0 : counts[ResourceName(change)]?.told(of: change) ?? 0
        }
    }
}
