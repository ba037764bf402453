import APIClient
import Kubernetes
import Wire

/// The replica sets of a deployment during a decision. Changes are collected here, and become one write for each set.
struct RolloutPlan: Sendable {
    let deployment: AppsV1.Deployment
    /// The observed replica sets, including adopted ones.
    private let observed: [String: AppsV1.ReplicaSet]
    /// The desired replica sets, by uid.
    private var sets: [String: AppsV1.ReplicaSet]
    private var notes: [String: [EventNote]] = [:]
    /// Oldest first.
    private var order: [String]
    /// Of the set that has the deployment's template: the oldest if there are several.
    private var newUID: String?
    /// Placeholder for the uid of the set that is to be created.
    private static let newSetUID = ""

    init(_ deployment: AppsV1.Deployment, _ owned: [AppsV1.ReplicaSet]) {
        self.deployment = deployment
        let pairs = owned.map { ($0.metadata.uid, $0) }
        observed = Dictionary(pairs) { first, _ in first }
        sets = observed
        order = owned.sorted(by: AppsV1.ReplicaSet.isOlder).map(\.metadata.uid)
        newUID = all.first { $0.hasTemplate(of: deployment) }?.metadata.uid
    }

    /// All replica sets, oldest first.
    var all: [AppsV1.ReplicaSet] { order.compactMap { sets[$0] } }

    /// The replica set that has the deployment's template.
    var new: AppsV1.ReplicaSet? { newUID.flatMap { sets[$0] } }

    /// All replica sets except the new one, oldest first.
    var old: [AppsV1.ReplicaSet] { order.filter { $0 != newUID }.compactMap { sets[$0] } }

    /// Adds a replica set to be created.
    mutating func create(_ set: AppsV1.ReplicaSet) {
        sets[Self.newSetUID] = set
        order.append(Self.newSetUID)
        newUID = newUID ?? Self.newSetUID
        guard set.size > 0 else { return }
        notes[Self.newSetUID] = [
            deployment.scalingNote(set.metadata.name, from: 0, to: set.size)
        ]
    }

    /// Changes a set in place.
    mutating func change(
        _ set: AppsV1.ReplicaSet, _ body: (inout AppsV1.ReplicaSet) -> Void
    ) {
        guard var changed = sets[set.metadata.uid] else { return }
        body(&changed)
        sets[set.metadata.uid] = changed
    }

    /// Scales a replica set, and records an event.
    mutating func scale(_ set: AppsV1.ReplicaSet, to count: Int) {
        let before = set.spec.replicas ?? 1
        let deployment = self.deployment
        change(set) { changed in
            changed.spec.replicas = count
            changed.recordSizes(of: deployment)
        }
        guard before != count else { return }
        notes[set.metadata.uid, default: []].append(
            deployment.scalingNote(set.metadata.name, from: before, to: count))
    }

    /// The creation of the new set, if it does not exist.
    var creation: [Write] {
        guard let set = sets[Self.newSetUID] else { return [] }
        return [.create(set.tree, deployment.creationAnnouncement(set.metadata.name))]
            + (notes[Self.newSetUID] ?? []).map(Write.announce)
    }

    /// One write for each changed set.
    var updates: [Write] {
        order.compactMap { uid in
            guard uid != Self.newSetUID, let set = sets[uid], set != observed[uid] else { return nil }
            return .update(set.tree, notes[uid] ?? [])
        }
    }
}

extension AppsV1.Deployment {
    var wanted: Int { spec.replicas ?? 1 }
    var isRollingUpdate: Bool { spec.strategy.type != "Recreate" }

    /// How many pods may be added and be unavailable during a rolling update. At least one is not zero.
    private var slack: (surge: Int, unavailable: Int) {
        guard isRollingUpdate else { return (0, 0) }
        let limits = spec.strategy.rollingUpdate
        let surge = limits?.maxSurge.map { share($0, roundingUp: true) } ?? 0
        let unavailable = limits?.maxUnavailable.map { share($0, roundingUp: false) } ?? 0
        return surge == 0 && unavailable == 0 ? (0, 1) : (surge, unavailable)
    }

    var maxSurge: Int { slack.surge }
    var maxUnavailable: Int { wanted == 0 ? 0 : min(slack.unavailable, wanted) }
    var minAvailable: Int { wanted - maxUnavailable }

    /// The API has validated that the value is a number or a percentage. With the deployment's size, it gives a number
    /// of replicas, which has 32 bits.
    private func share(_ value: IntOrString, roundingUp: Bool) -> Int {
        do throws(IntOrStringError) {
            let share = try value.scaled(to: wanted, roundingUp: roundingUp)
            return min(share, Int(Int32.max) - wanted)
        } catch {
            return 0
        }
    }

    func creationAnnouncement(_ set: String) -> Announcement {
        Announcement(
            regarding: CoreV1.ObjectReference(to: tree), success: nil,
            failure: Announcement.Wording(
                reason: "ReplicaSetCreateError",
                text: "Failed to create new replica set \"\(set)\": "))
    }

    func scalingNote(_ set: String, from before: Int, to after: Int) -> EventNote {
        let direction = after > before ? "up" : "down"
        return EventNote(
            .normal, about: CoreV1.ObjectReference(to: tree), "ScalingReplicaSet",
            "Scaled \(direction) replica set \(set) from \(before) to \(after)")
    }
}

extension AppsV1.ReplicaSet {
    var size: Int { spec.replicas ?? 1 }

    static func isOlder(_ a: Self, _ b: Self) -> Bool {
        let zero = Timestamp(seconds: 0)
        let (ageOfA, ageOfB) =
            (a.metadata.creationTimestamp ?? zero, b.metadata.creationTimestamp ?? zero)
        return ageOfA == ageOfB ? a.metadata.name < b.metadata.name : ageOfA < ageOfB
    }

    /// Returns whether the set has the pod template of the deployment.
    func hasTemplate(of deployment: AppsV1.Deployment) -> Bool {
        var template = spec.template
        template.metadata.labels[PodTemplateHash.label] = nil
        var wanted = deployment.spec.template
        wanted.metadata.labels[PodTemplateHash.label] = nil
        return template.tree.isEquivalent(to: wanted.tree)
    }
}
