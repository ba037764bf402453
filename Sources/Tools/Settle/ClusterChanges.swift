import APIClient
import APIErrors
import Kubernetes
import Wire

/// The objects of a cluster, and how they have changed since they were first listed. Uses no client and no clock.
struct ClusterChanges {
    private struct Known {
        var object: StoredObject
        var name: ObjectName
        var subject: ObjectHistory.Subject
    }

    /// At this limit, the older half is forgotten.
    private static let historiesMax: Int = 20_000
    /// Further objects are reported without their owners.
    private static let dependentsMax: Int = 500_000
    private static let ownerDepthMax: Int = 10

    private let rules: [IgnoreRule]
    /// By resource and UID. A resource is missing until it has been listed.
    private var objects: [String: [String: Known]] = [:]
    private var histories: [ObjectHistory.Subject: ObjectHistory] = [:]
    /// Also of deleted objects. An owner has the namespace of its dependent here.
    private var owners: [ObjectName: ObjectName] = [:]
    /// The objects in which only ignored fields have changed at some time.
    private var beating: Set<ObjectName> = []
    /// The time of the last change, or of the last first list of a resource.
    private(set) var last: Duration = .zero
    /// The newest revision of these changes and lists.
    private(set) var revision: UInt64 = 0

    init(ignoring rules: [IgnoreRule] = []) { self.rules = rules + IgnoreRule.standard }

    var objectCount: Int { objects.values.reduce(0) { $0 + $1.count } }

    func hasObjects(of resource: String) -> Bool { objects[resource]?.isEmpty == false }

    /// A heartbeat in whole seconds changes nothing if it is written twice in one.
    func ignores(_ write: RepeatedWrite) -> Bool {
        rules.contains { $0.covers(write.object) } || write.isRoutine && beating.contains(write.object)
    }

    /// Those with a change since that time, in the order of the report.
    func histories(since time: Duration, authors: [UInt64: Author] = [:]) -> [ObjectHistory] {
        let ranked: [(rank: [Int], history: ObjectHistory)] = histories.values.filter { $0.last >= time }.map {
            var history: ObjectHistory = $0
            history.attribute(to: authors)
            let chain = sequence(first: history.latest) { owners[$0] }
            history.owners = Array(chain.dropFirst().prefix(Self.ownerDepthMax))
            return (history.rank, history)
        }
        return ranked.sorted { one, other in
            guard one.rank == other.rank else { return one.rank.lexicographicallyPrecedes(other.rank) }
            return one.history.object.description < other.history.object.description
        }.map(\.history)
    }

    mutating func apply(_ event: WatchEvent, of resource: String, now: Duration) throws(APIError) {
        switch event {
        case .added(let object), .modified(let object): try put(object, in: resource, isWatched: true, now: now)
        case .deleted(let object):
            let version: UInt64 = object.resourceVersion.revision
            remove(try object.metadata().uid, from: resource, at: version, isWatched: true, now: now)
        case .bookmark: return
        case .error(let error): throw error
        }
    }

    mutating func replace(_ resource: String, with list: [StoredObject], at version: UInt64, now: Duration)
        throws(APIError)
    {
        guard let before = objects[resource]?.keys else {
            var first: [String: Known] = [:]
            for object in list {
                let metadata: MetaV1.ObjectMeta = try object.metadata()
                first[metadata.uid] = register(object, metadata)
            }
            objects[resource] = first
            return note(version, now)
        }
        var gone: Set<String> = Set(before)
        for object in list { gone.remove(try object.metadata().uid) }
        for uid in gone { remove(uid, from: resource, at: version, isWatched: false, now: now) }
        for object in list { try put(object, in: resource, isWatched: false, now: now) }
    }

    private mutating func register(_ object: StoredObject, _ metadata: MetaV1.ObjectMeta) -> Known {
        let name = ObjectName(kind: object.type.kind, namespace: metadata.namespace, name: metadata.name)
        let owner = metadata.ownerReferences.first { $0.controller == true } ?? metadata.ownerReferences.first
        if owners.count < Self.dependentsMax {
            owners[name] = owner.map { ObjectName(kind: $0.kind, namespace: name.namespace, name: $0.name) }
        }
        return Known(object: object, name: name, subject: .init(apiVersion: object.type.apiVersion, object: name))
    }

    private mutating func put(_ object: StoredObject, in resource: String, isWatched: Bool, now: Duration)
        throws(APIError)
    {
        let metadata: MetaV1.ObjectMeta = try object.metadata()
        let old: Known? = objects[resource]?[metadata.uid]
        guard old?.object.resourceVersion != object.resourceVersion else { return }
        var known: Known = register(object, metadata)
        let name: ObjectName = known.name
        if let old {
            known.subject = old.subject
        } else if !metadata.generateName.isEmpty {
            // Objects that are created again and again may differ in their names.
            known.subject.object.name = metadata.generateName + "*"
        }
        let change = try ObjectChange(from: try old?.object.tree(), to: try object.tree()) { [rules] path in
            rules.contains { $0.covers(name, field: path) }
        }
        objects[resource]?[metadata.uid] = known
        if change.isIgnored { beating.insert(name) }
        guard !change.isIgnored, !ignores(known) else { return }
        let version: UInt64 = object.resourceVersion.revision
        note(version, now)
        histories[known.subject, default: ObjectHistory(known.subject)]
            .add(change, name: name.name, at: version, isWatched: isWatched, now: now)
    }

    private mutating func remove(
        _ uid: String, from resource: String, at version: UInt64, isWatched: Bool, now: Duration
    ) {
        guard let old = objects[resource]?.removeValue(forKey: uid) else { return }
        beating.remove(old.name)
        guard !ignores(old) else { return }
        note(version, now)
        histories[old.subject, default: ObjectHistory(old.subject)].addDeletion(at: isWatched ? version : nil, now: now)
    }

    private func ignores(_ known: Known) -> Bool {
        rules.contains { $0.covers(known.name) || $0.covers(known.subject.object) }
    }

    private mutating func note(_ version: UInt64, _ now: Duration) {
        last = now
        revision = max(revision, version)
        guard histories.count >= Self.historiesMax else { return }
        let median: Duration = histories.values.map(\.last).sorted()[Self.historiesMax / 2]
        histories = histories.filter { $0.value.last > median }
    }
}
