import APIClient
import Kubernetes
public import Wire

/// Finds the workloads whose pods the controllers would replace, because no revision has their pod template.
public struct PendingRollouts: Sendable {
    private var owners: [Message] = []
    /// ReplicaSets and ControllerRevisions, by the uid of their owner.
    private var revisions: [String: [Message]] = [:]
    private let applyDefaults: @Sendable (inout Message) -> Void

    /// - Parameter applyDefaults: As in ``ControllerSettings``.
    public init(applyDefaults: @escaping @Sendable (inout Message) -> Void) { self.applyDefaults = applyDefaults }

    /// Adds a Deployment, a StatefulSet or a DaemonSet, or a revision of one.
    public mutating func add(_ object: Message) {
        guard AppsV1.ReplicaSet(object) != nil || AppsV1.ControllerRevision(object) != nil else {
            return owners.append(object)
        }
        for owner in object.objectMeta.ownerReferences { revisions[owner.uid, default: []].append(object) }
    }

    /// `StatefulSet shop/db`
    public var workloads: [String] {
        owners.filter(isPending).map { "\($0.type.kind) \($0.objectMeta.namespace)/\($0.objectMeta.name)" }
    }

    private func isPending(_ owner: Message) -> Bool {
        guard let known = revisions[owner.objectMeta.uid] else { return false }
        if let deployment = AppsV1.Deployment(owner) {
            return !deployment.spec.paused
                && !known.contains { AppsV1.ReplicaSet($0)?.hasTemplate(of: deployment) == true }
        }
        let template: CoreV1.PodTemplateSpec? =
            AppsV1.StatefulSet(owner).flatMap { $0.spec.updateStrategy.type == "OnDelete" ? nil : $0.spec.template }
            ?? AppsV1.DaemonSet(owner).flatMap { $0.spec.updateStrategy.type == "OnDelete" ? nil : $0.spec.template }
        guard let template else { return false }
        do throws(JSONError) {
            return !known.compactMap { AppsV1.ControllerRevision($0) }.contains(
                where: try TemplatePatch(template, applyDefaults).matches)
        } catch { return true }
    }
}
