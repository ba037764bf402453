import APIClient
import APIErrors
import Kubernetes
import Wire

/// The objects of a cluster, and how they have changed since they were first listed. Uses no client and no clock.
struct ClusterChanges {
    private struct Known {
        var object: StoredObject
        var subject: ObjectHistory.Subject
    }

    /// By resource and UID. A resource is missing until it has been listed.
    private var objects: [String: [String: Known]] = [:]
    /// By resource: the objects of a list that has more pages.
    private var pages: [String: [StoredObject]] = [:]
    private var histories: [ObjectHistory.Subject: ObjectHistory] = [:]
    /// The resources whose lists are incomplete.
    private(set) var unlisted: Set<String> = []
    /// The time of the last change, or of the last first list of a resource.
    private(set) var last: Duration = .zero

    var objectCount: Int { objects.values.reduce(0) { $0 + $1.count } }

    func knows(_ resource: String) -> Bool { objects[resource] != nil }

    /// Those with a change since that time, the most frequently changed first.
    func histories(since time: Duration) -> [ObjectHistory] {
        histories.values.filter { $0.last >= time }.sorted { ($1.count, $0.title) < ($0.count, $1.title) }
    }

    mutating func expectLists(of resources: [String]) { unlisted = Set(resources) }

    mutating func apply(_ effect: ReflectorState.Effect, of resource: String, now: Duration) throws(APIError) {
        switch effect {
        case .page(let page, let isFirst, let end):
            if isFirst { pages[resource] = [] }
            pages[resource]? += page
            guard end != nil, let list = pages.removeValue(forKey: resource) else { return }
            try replace(resource, with: list, now: now)
            unlisted.remove(resource)
        case .put(let object): try put(object, in: resource, now: now)
        case .remove(let object): remove(try object.metadata().uid, from: resource, now: now)
        case .advance: return
        }
    }

    private mutating func replace(_ resource: String, with list: [StoredObject], now: Duration) throws(APIError) {
        guard let before = objects[resource]?.keys else {
            objects[resource] = [:]
            for object in list {
                let metadata: MetaV1.ObjectMeta = try object.metadata()
                objects[resource]?[metadata.uid] = Known(object: object, subject: .init(object.type, metadata))
            }
            last = now
            return
        }
        var gone: Set<String> = Set(before)
        for object in list { gone.remove(try object.metadata().uid) }
        for uid in gone { remove(uid, from: resource, now: now) }
        for object in list { try put(object, in: resource, now: now) }
    }

    private mutating func put(_ object: StoredObject, in resource: String, now: Duration) throws(APIError) {
        let metadata: MetaV1.ObjectMeta = try object.metadata()
        let old: Known? = objects[resource]?[metadata.uid]
        guard old?.object.resourceVersion != object.resourceVersion else { return }
        var subject: ObjectHistory.Subject = old?.subject ?? .init(object.type, metadata)
        // Objects that are created again and again may differ in their names.
        if old == nil, !metadata.generateName.isEmpty { subject.name = metadata.generateName + "*" }
        objects[resource]?[metadata.uid] = Known(object: object, subject: subject)
        let change = ObjectChange(from: try old?.object.tree(), to: try object.tree())
        guard !change.isHeartbeat else { return }
        histories[subject, default: ObjectHistory(subject)].add(change, name: metadata.name, now: now)
        last = now
    }

    private mutating func remove(_ uid: String, from resource: String, now: Duration) {
        guard let old = objects[resource]?.removeValue(forKey: uid) else { return }
        histories[old.subject, default: ObjectHistory(old.subject)].addDeletion(now: now)
        last = now
    }
}
